/*
 * waithint: says why a worker is not ready yet, if an operation has been waiting for it for more than a second.
 * The event is start_waiting, and is repeated only when the reason changes.
 */
#ifndef BROOD_PROBE_WAITHINT_H
#define BROOD_PROBE_WAITHINT_H

struct action;
struct loop;

/* Call this for each ACTION_TRANSITION. */
void waithint_on_transition(struct loop *l, const struct action *a);
/* Closes the timer. */
void waithint_done(struct loop *l);

#endif
