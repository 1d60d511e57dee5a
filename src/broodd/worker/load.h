/*
 * load: how much processor time the workers of an app have used, for a number of workers that follows
 * the load.
 */
#ifndef BROOD_PROCESS_LOAD_H
#define BROOD_PROCESS_LOAD_H

struct loop;
struct action;

/* Performs ACTION_LOAD: answers with EVENT_LOAD. Only the workers' own processes count, with all their
 * threads, and not the processes that they started. */
void load_measure(struct loop *l, const struct action *a);

#endif
