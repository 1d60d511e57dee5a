/*
 * app: a set of slots, and the workers that serve in them.
 */
#ifndef BROOD_CORE_APP_H
#define BROOD_CORE_APP_H

#include "broodd/core/model/cluster.h"

/* Returns a stopped app without slots, or NULL if out of memory. Its first operation
 * gives it a generation. */
struct app *app_new(struct core *c, const struct core_target *t);
/* Frees the app with its slots and operations. It must have no workers. */
void app_free(struct app *a);
/* Records that an operation needs sockets for this many slots. The master keeps them until the
 * app's queue is empty. */
void app_note_asked(struct app *a, unsigned slots);

/* Adds resting slots that run g until there are len, without changing the target. Returns false if
 * app_reserve() has left no room for them, or if out of memory. */
bool app_add_slots(struct app *a, unsigned len, struct generation *g);
/* Sets the number of slots. New slots run g; surplus slots rest and are removed when they are
 * empty. The caller has reserved room with app_reserve(); if a slot still can't be allocated, the
 * app gets fewer slots. */
void app_set_target(struct app *a, unsigned target_len, struct generation *g);
/* Starts the resting slots. With `retry`, it also starts those that have given up, have exited or
 * are backing off. It starts none for a scheduled job, which waits for its next run. */
void app_start_slots(struct app *a, bool retry, const char *reason);
/* Stops all workers, until the app is started again (APP_REST) or for good (APP_GO). With
 * with_delay, they keep accepting for drain_delay. */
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

/* Frees surplus slots, advances the rollout, adds workers for `workers = detect`, and elects a leader. */
void app_settle_slots(struct app *a);
/* Advances everything that is in progress in the app as far as it can go. Called after each event. */
void app_advance(struct app *a);
/* Tells the master where the app's output goes, after a new configuration was refused or rolled
 * back. Called at the end of each step. */
void app_settle_output(struct app *a);

#endif
