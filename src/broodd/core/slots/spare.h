/*
 * spare: workers that have booted and wait until a slot needs them.
 */
#ifndef BROOD_CORE_SPARE_H
#define BROOD_CORE_SPARE_H

#include <stdbool.h>

#include "broodd/core/model/state.h"

struct app;
struct death;
struct generation;
struct slot;
struct worker;

/* Returns the number that a new worker of s is told as its own. */
unsigned spare_number(const struct slot *s, const struct generation *g);
/* Gives a parked spare to s, whose worker has ended. Returns the place that the spare left, or NULL
 * if no spare is parked. */
struct slot *spare_take(struct slot *s, const char *reason);
/* Stops the spare in this place, if any, and starts no other. */
void spare_rest(struct slot *place, enum cause cause, const char *reason);
/* Does this in all places of the app. */
void spare_rest_all(struct app *a, enum cause cause, const char *reason);
/* Stops spares that are not parked yet and have the number of a slot that was just added. */
void spare_make_room(struct app *a, const struct generation *g);
/* Lets places that gave up start spares again, because an operator asked for it. */
void spare_retry(struct app *a);
/* EVENT_ASKED for a spare: it has booted and wants to listen. It has to wait until a slot needs it. */
void spare_park(struct worker *w);
/* The spare of this place has ended, or failed to start. */
void spare_on_gone(struct slot *place, const struct death *d);
/* Starts and stops spares as the app now wants them. */
void spare_advance(struct app *a);
bool spare_is_missing(const struct app *a); /* for invariant.c: though it could be started */

#endif
