/*
 * beat: takes what a worker reports about its load (brood-protocol(7)).
 */
#ifndef BROOD_WORKER_BEAT_H
#define BROOD_WORKER_BEAT_H

struct msg;
struct proc;

/* Copies the members that beat m has into the report of p, and passes its counts on to the core. */
void beat_take(struct proc *p, const struct msg *m);

#endif
