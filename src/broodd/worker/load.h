/*
 * load: how much CPU time workers have used, for scaling by the load and for telling a
 * worker that is loading from one that is idle.
 */
#ifndef BROOD_PROCESS_LOAD_H
#define BROOD_PROCESS_LOAD_H

struct loop;
struct action;

/* Performs ACTION_LOAD: answers with EVENT_LOAD. Only the workers' own processes count, with all their
 * threads, and not the processes that they started. */
void load_measure(struct loop *l, const struct action *a);
/* Performs ACTION_SAMPLE: answers with EVENT_SAMPLED, for the worker's process and its descendants.
 * What /proc does not show counts as zero. */
void load_sample(struct loop *l, const struct action *a);

#endif
