/*
 * httpd: the process of the section [http], brood-httpd(8). It answers the network, and asks the master
 * over a connection that may only read the state. It is started again when it dies, after a pause of
 * 1 s, which doubles up to 60 s.
 */
#ifndef BROOD_MASTER_HTTPD_H
#define BROOD_MASTER_HTTPD_H

struct conf;
struct conf_http;
struct err;
struct loop;

/* Returns -EINVAL, with e, if conf has [http] and brood-httpd is not installed. Otherwise returns 0. */
int httpd_check(const struct conf *conf, struct err *e);

/* Makes the process what [http] of the configuration in force says: starts it, ends it, or replaces it
 * if the section has changed. */
void httpd_follow(struct loop *l);
/* Returns the settings of the last httpd_follow(), whose `listen` is NULL if there is no page. A reload of one app
 * changes the configuration in force, but not the page. */
struct conf_http httpd_settings(const struct loop *l);
/* Ends the process. Call this when no worker is left, so that people can watch them stop. */
void httpd_done(struct loop *l);

#endif
