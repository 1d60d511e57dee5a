/*
 * The releases of simulated apps, and the rules about the way back: which release a rollback returns to, what
 * is rejected, and what never has to wait.
 */
#ifndef BROOD_TESTS_SIM_RELEASES_H
#define BROOD_TESTS_SIM_RELEASES_H

#include "world.h"

/* Points the project's link at one of a few directories, often the same as before. */
void choose_code(struct sim *s);
/* Returns the release that a new launch with these settings gets, and gives conf its variables. */
struct release_id choose_release(struct sim *s, struct conf_app *conf);
/* Makes the first start that of a saved instance. past has room for each target. */
void recall_releases(
    struct sim *s, struct event *ev, struct core_target *targets, struct app_past *past);
/* Records that a failed deploy or a rollback has turned down the code, unless it is what the app serves. */
void expect_rejection(struct sim *s, const struct app *a, uint64_t code);
/* Tells the core that a command has found an error in some release's configuration. */
void refuse_configuration(struct sim *s);
/* Runs one app that gets a second script in the same directory, a restart and a reload. Random runs rarely do. */
void live_through_overwrite(struct sim *s);

void releases_before_step(struct sim *s, const struct event *ev);
void releases_note_action(struct sim *s, const struct action *a);
void check_releases(struct sim *s, const struct event *ev);

#endif
