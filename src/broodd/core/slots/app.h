/*
 * app: a set of slots, and the workers that serve in them.
 */
#ifndef BROOD_CORE_APP_H
#define BROOD_CORE_APP_H

#include <stdbool.h>

#include "broodd/core/model/cluster.h"

/* Returns an app without slots that rests; the first operation gives it what to run. NULL if out of memory. */
struct app *app_new(struct core *c, const struct core_target *t);
/* Frees the app with its slots and operations. Its workers are gone. */
void app_free(struct app *a);
/* An operation needs sockets for so many slots. The master keeps them until the queue of operations is empty. */
void app_note_asked(struct app *a, unsigned slots);

/* Adds resting slots that run g until there are len, without changing the target. Returns false if
 * app_reserve() has left no room for them, or if out of memory. */
bool app_add_slots(struct app *a, unsigned len, struct generation *g);
/* Sets the number of slots. New slots run g; surplus slots rest and are removed when they are
 * empty. The caller has reserved room with app_reserve(); if a slot still can't be allocated, the
 * app gets fewer slots. */
void app_set_target(struct app *a, unsigned target_len, struct generation *g);
/* Starts the slots that rest; with retry also those that gave up, ended or wait. An app with a schedule
 * starts none, since its workers wait for the next time. */
void app_start_slots(struct app *a, bool retry, const char *reason);
/* Stops all workers, and starts no others until somebody wants that (APP_REST), or ever (APP_GO). with_delay: they keep
 * accepting for drain_delay. */
void app_rest(
    struct app *a, enum app_wanted wanted, enum cause cause, const char *reason, bool with_delay);
/* Marks the resting slots as failed, except drained ones, so that they do not look stopped on purpose. Returns
 * their number. */
unsigned app_fail_resting(struct app *a, const char *reason);
/* Stops the app for good, and fails its operations. deploy: the number of the change that removes it, or 0
 * if a failed deploy had only just added it. */
void app_remove(struct app *a, unsigned deploy);
/* Makes a worker the leader if the app has none. */
void app_elect(struct app *a);

/* Brings the slots up to date with what has happened. */
void app_settle_slots(struct app *a);
/* Lets all that is under way in the app go on as far as it can now; called after each event. */
void app_advance(struct app *a);
/* Tells the master where the app's output goes, if an accepted configuration does not come into force or is
 * taken back; called at the end of each step. */
void app_settle_output(struct app *a);

#endif
