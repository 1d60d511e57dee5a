/*
 * rollout: replaces an app's workers with those of a new generation, and goes back if they fail.
 */
#ifndef BROOD_CORE_ROLLOUT_H
#define BROOD_CORE_ROLLOUT_H

struct app;
struct event;
struct generation;
struct slot;

/* Begins to replace the app's workers with `workers` workers of generation `to`. No other rollout
 * may be active. */
void rollout_begin(struct app *a, struct generation *to, unsigned workers);
/* Moves further slots, as far as the limits allow, and ends the rollout after the last one. */
void rollout_advance(struct app *a);
/* A new worker has failed, so the slots go back to the old generation. If they are already going
 * back, the rollout ends where it is. */
void rollout_fail(struct app *a, const char *reason);
/* The slot's new worker has failed to start, going either forward or back. Returns true if the
 * rollout continues one worker at a time, instead of failing. */
bool rollout_slow_down(struct slot *failed, const char *reason);
/* EVENT_VERIFIED: the slots can go back, unless `fault` says what is wrong with the old
 * generation's files. */
void rollout_on_verified(struct app *a, const char *fault);
/* Ends the rollout without going back to the old generation, since the app is being stopped or
 * removed. */
void rollout_cancel(struct app *a, const char *reason);
/* Why a reload or a restart fails if an operator rolls it back. */
#define ROLLOUT_TAKEN_BACK "interrupted by a rollback"
/* Undoes the rollout, for an operator or a failed deploy. */
void rollout_take_back(struct app *a, const char *reason);
/* EVENT_WEIGHED: decides how many workers start at once. */
void rollout_on_weighed(struct app *a, const struct event *ev);
/* Ends the hold early, because another operation is waiting. A probation counts as passed, and a
 * canary fails. */
void rollout_end_hold(struct app *a);
/* If the rollout is waiting for its release to recover, and a stop or another deploy is waiting for the
 * rollout, returns the reason with which it has to fail. Otherwise returns NULL. */
const char *rollout_find_interruption(const struct app *a);
/* The timer of a hold has fired. */
void rollout_on_timer(struct app *a);

#endif
