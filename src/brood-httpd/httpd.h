/*
 * httpd: what the parts of brood-httpd share. brood-httpd.c reads the command line and wires; site.c
 * says what there is to ask for, and answers.
 */
#ifndef BROOD_HTTPD_HTTPD_H
#define BROOD_HTTPD_HTTPD_H

#include <stdint.h>

#include "brood.h"

struct asker;
struct history;

struct httpd {
	struct brood_loop *loop;
	struct brood_router *router;
	struct asker *asker;
	const char *hosts; /* further names of this server; see hosts.h */
	char machine[256]; /* its name */
	bool keep_history; /* also while nobody looks at the page */
	/* site.c */
	struct history *history; /* NULL: not kept at present */
	brood_id tick; /* 0: no timer */
	uint64_t seen_ms; /* brood_now() of the last look at the page */
};

extern const struct brood_route site_routes[];
/* A function for struct brood_service; data is the struct httpd. */
void site_on_request(struct brood_request *r, void *data);
/* Begins to keep the figures of the last hour. */
void site_begin_history(struct httpd *h);
void site_done(struct httpd *h);

#endif
