/*
 * rollout: replaces the workers of an app by those of a new generation, and goes back if they fail.
 */
#ifndef BROOD_CORE_ROLLOUT_H
#define BROOD_CORE_ROLLOUT_H

#include <stdbool.h>

struct app;
struct event;
struct generation;
struct slot;

/* Begins to replace the workers of the app by `workers` workers of generation `to`. No other rollout may be active. */
void rollout_begin(struct app *a, struct generation *to, unsigned workers);
/* Moves further slots, as far as the limits allow, and ends the rollout after the last one. */
void rollout_advance(struct app *a);
/* A new worker has failed: the slots go back to the old generation. On the way back, the rollout ends where it is. */
void rollout_fail(struct app *a, const char *reason);
/* The slot's new worker has failed to start, on the way forward or back. Returns true if the rollout continues one
 * worker at a time instead of failing. */
bool rollout_slow_down(struct slot *failed, const char *reason);
/* EVENT_VERIFIED: the way back is open, unless `fault` says what is wrong with the old generation's files. */
void rollout_on_verified(struct app *a, const char *fault);
/* Ends the rollout without going back to the old generation, since the app is being stopped or
 * removed. */
void rollout_cancel(struct app *a, const char *reason);
/* The reason with which a reload or restart fails when an operator goes back to the generation before. */
#define ROLLOUT_TAKEN_BACK "interrupted by a rollback"
/* An operator or a failed deploy wants what ran before the rollout. */
void rollout_take_back(struct app *a, const char *reason);
/* EVENT_WEIGHED: decides how many workers start at once. */
void rollout_on_weighed(struct app *a, const struct event *ev);
/* Another operation waits: the rollout goes on without a further proof, or is taken back if only its
 * first workers are there. */
void rollout_end_hold(struct app *a);
/* The new workers have proved themselves for long enough. */
void rollout_on_timer(struct app *a);

#endif
