/*
 * logorigin: tells lib/conf/logpath.h about the project and the release that a log belongs to.
 */
#ifndef BROOD_LAUNCH_LOGORIGIN_H
#define BROOD_LAUNCH_LOGORIGIN_H

#include <sys/types.h>

#include "lib/conf/conf.h"
#include "lib/conf/logpath.h"

struct app;
struct err;
struct generation;
struct launch;
struct loop;
struct release;

/* project is the master's directory, or NULL. running may be NULL. Both must outlive *ret. */
void log_origin_init(
    struct log_origin *ret, const char *project, const struct release *running, uid_t user);
/* The same for the logs of an app. A release that was deployed from another directory keeps that one. */
void log_origin_of_app(struct log_origin *ret, const char *project, const struct release *running,
    const struct conf_app *app);
/* Returns true if the app has a log with a relative path. */
bool log_origin_matters(const struct conf_app *app);
/* Returns the release in which the relative logs of a belong. a may be NULL for a new app. own is the release of the
 * configuration that names those logs, and newest is the result of rollback_find_newest() without pending deploys. */
const struct release *log_origin_choose(
    const struct app *a, const struct release *own, const struct generation *newest);
/* The same as log_origin_init(), for the master's own log. served may be NULL. */
void log_origin_of_master(
    struct log_origin *ret, const char *project, const struct release *served, uid_t user);
/* Calls output_app_prepare() for the app of la, and for the release that log_origin_choose() returns. */
int launch_prepare_output(struct loop *l, const struct launch *la, struct err *e);
/* Takes over path, a result of output_app_file(), and returns it. If a relative log is no longer there, returns
 * its present path instead, or NULL without memory. The caller frees the result with mem_free(). */
char *launch_find_log(
    const struct loop *l, const struct generation *g, enum conf_output output, char *path);

#endif
