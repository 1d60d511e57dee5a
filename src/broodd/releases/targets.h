/*
 * targets: prepares apps for the core. A target is an app's settings, its release and its launch.
 */
#ifndef BROOD_MASTER_TARGETS_H
#define BROOD_MASTER_TARGETS_H

#include <jansson.h>
#include <stddef.h>

#include "broodd/core/event.h"

struct app;
struct changes;
struct conf;
struct err;
struct generation;
struct loop;
struct rollout_wish;

struct targets {
	struct core_target *items;
	struct app_past *pasts; /* that the items point to */
	size_t len;
};

/* Returns -EINVAL, with e, if the section app would replace the program of `running` with the demo server because
 * it has no `command`. Otherwise returns 0. running may be NULL. */
int target_check_command(const struct app *running, const struct conf_app *app, struct err *e);

/* The next five functions return 0, or a negative errno with e. The launches that they prepare belong to the
 * caller until the core has taken the event. */

/* app is a section of conf. */
int target_make(struct loop *l, struct conf *conf, const struct conf_app *app,
    const struct rollout_wish *wish, struct core_target *ret, struct err *e);
/* For the release and the settings of g. It reads no configuration file. */
int target_prepare(
    struct loop *l, const struct generation *g, struct core_target *ret, struct err *e);
/* For the code of g, a remembered release, with the only app of conf. It opens no socket yet. */
int target_renew(struct loop *l, const struct generation *g, struct conf *conf,
    struct core_target *ret, struct err *e);
/* For an app of another master. saved is from launch_save(). */
int target_load(struct loop *l, struct conf *conf, const struct conf_app *app, const json_t *saved,
    struct core_target *ret, struct err *e);
/* Prepares the apps that the plan changes. The first start adds the others as stopped apps, and the releases
 * that the saved instance remembers. On failure nothing is prepared. */
int targets_make(struct loop *l, struct conf *conf, const struct changes *changes,
    const struct rollout_wish *wish, struct targets *ret, struct err *e);

/* Adds to a finished plan how many workers each app that it changes has, and will have. */
void targets_predict_workers(
    const struct loop *l, const struct rollout_wish *wish, struct changes *changes);

/* Frees the launches, which the core has not taken. */
void targets_discard(struct loop *l, const struct targets *t);
/* Frees all but the launches. */
void targets_done(struct targets *t);

#endif
