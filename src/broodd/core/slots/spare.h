/*
 * spare: workers that have booted and wait until a slot needs them.
 */
#ifndef BROOD_CORE_SPARE_H
#define BROOD_CORE_SPARE_H

#include "broodd/core/model/state.h"

struct app;
struct death;
struct generation;
struct slot;
struct worker;

/* Returns the number that a new worker of s is given as its own. */
unsigned spare_number(const struct slot *s, const struct generation *g);
/* Gives a parked spare to s, whose worker has exited. Returns the place that the spare has left, or
 * NULL if no spare is parked. */
struct slot *spare_take(struct slot *s, const char *reason);
/* Stops the spare in this place, if any, and starts no other. */
void spare_rest(struct slot *place, enum cause cause, const char *reason);
/* The same for all of the app's places. */
void spare_rest_all(struct app *a, enum cause cause, const char *reason);
/* Stops spares that are not parked yet and have the number of a slot that was just added. */
void spare_make_room(struct app *a, const struct generation *g);
/* Lets places that gave up start spares again, because an operator asked for it. */
void spare_retry(struct app *a);
/* EVENT_ASKED for a spare: it has booted and wants to listen. It has to wait until a slot needs it. */
void spare_park(struct worker *w);
/* The spare in this place has exited, or has failed to start. */
void spare_on_gone(struct slot *place, const struct death *d);
/* Starts and stops spares until the app has the right number, of the right generation. */
void spare_advance(struct app *a);
bool spare_is_missing(const struct app *a); /* for invariant.c: a spare could start, but has not */

#endif
