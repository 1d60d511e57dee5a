/*
 * context: what `brood exec` needs to run a command the way that an app's workers run. The JSON is the
 * result of the method "context" in brood-protocol(7).
 */
#ifndef BROOD_LAUNCH_CONTEXT_H
#define BROOD_LAUNCH_CONTEXT_H

#include <jansson.h>

struct conf;
struct conf_app;
struct err;
struct launch;
struct loop;

/* Returns 0 with a new reference in *ret, or a negative errno. */
int context_of_launch(struct loop *l, struct launch *la, unsigned generation, json_t **ret);
/* The same from the configuration alone. Returns a new reference, or NULL with e. */
json_t *context_without_master(const struct conf *conf, const struct conf_app *app, struct err *e);

#endif
