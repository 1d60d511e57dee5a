/*
 * memory: measures the memory of workers, for their limits and for rollouts.
 */
#ifndef BROOD_PROCESS_MEMORY_H
#define BROOD_PROCESS_MEMORY_H

struct action;
struct loop;

/* Performs ACTION_MEASURE. EVENT_MEMORY follows, now or later, if a worker is near or above a limit of
 * its app. */
void memory_measure(struct loop *l);
/* Performs ACTION_WEIGH. EVENT_WEIGHED follows, now or later. */
void memory_weigh(struct loop *l, const struct action *a);
/* Waits for a measurement that is under way, and frees everything. */
void memory_done(struct loop *l);

#endif
