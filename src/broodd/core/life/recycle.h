/*
 * recycle: replaces workers that have exceeded max_lifetime, max_requests or max_memory.
 */
#ifndef BROOD_CORE_RECYCLE_H
#define BROOD_CORE_RECYCLE_H

#include <stddef.h>
#include <stdint.h>

struct app;
struct core;
struct memory_sample;
struct worker;

/* Sets the limits of a worker that is beginning to serve. */
void recycle_begin(struct worker *w);
/* Clears the limits of a worker that is no longer serving. */
void recycle_end(struct worker *w);
/* EVENT_REQUESTS: the worker has served n requests. */
void recycle_on_requests(struct worker *w, uint64_t n);
/* EVENT_MEMORY */
void recycle_on_memory(struct core *c, const struct memory_sample *items, size_t len);
/* EVENT_KEEPER_LOST */
void recycle_on_keeper_lost(struct core *c);
/* Returns true if the worker should be replaced because its keeper has died. */
bool recycle_is_cut_off(const struct worker *w);
void recycle_on_life(struct worker *w); /* timer */
void recycle_on_measure_due(struct core *c); /* timer */
/* Begins to replace a worker that has exceeded a limit, unless the app is already recycling one. */
void recycle_advance(struct app *a);

#endif
