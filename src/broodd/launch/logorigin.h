/*
 * logorigin: tells lib/conf/logpath.h about the project and the release that a log belongs to.
 */
#ifndef BROOD_LAUNCH_LOGORIGIN_H
#define BROOD_LAUNCH_LOGORIGIN_H

#include <sys/types.h>

#include "lib/conf/conf.h"
#include "lib/conf/logpath.h"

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
/* Calls output_app_prepare() for the app and the release of la. */
int launch_prepare_output(struct loop *l, const struct launch *la, struct err *e);
/* Takes over path, a result of output_app_file(), and returns it. If a relative log is no longer there, returns
 * its present path instead, or NULL without memory. The caller frees the result with mem_free(). */
char *launch_find_log(
    const struct loop *l, const struct generation *g, enum conf_output output, char *path);

#endif
