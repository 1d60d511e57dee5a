/*
 * busy: tells the core when a worker has used a given amount of CPU time. The kernel counts it
 * (timer_create(2) on the worker's CPU clock), so that neither an idle worker nor an idle master
 * wakes up for it.
 */
#ifndef BROOD_PROCESS_BUSY_H
#define BROOD_PROCESS_BUSY_H

struct loop;
struct action;

/* Performs ACTION_BUSY: sends EVENT_BUSY once, when the worker's process has used another busy.ms
 * of CPU time. If the kernel refuses the CPU clock, no event comes. */
void busy_watch(struct loop *l, const struct action *a);
void busy_done(struct loop *l);

#endif
