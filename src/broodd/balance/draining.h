/*
 * draining: watches a worker that leaves (ACTION_WATCH). It waits until the accept queue of the
 * worker's seat is empty, or until no connection of the worker has a request inside, and tells the
 * core (EVENT_EMPTIED, EVENT_QUIET). Until then, EVENT_QUIET also reports each change in what it
 * is waiting for. The master polls, but only while a worker leaves: an accept queue every 2 ms,
 * requests with pauses of at least 10 times the cost of the last look.
 */
#ifndef BROOD_BALANCE_DRAINING_H
#define BROOD_BALANCE_DRAINING_H

struct loop;
struct action;
struct proc;

void draining_begin(struct loop *l, const struct action *a);
/* Ends the watch, because the worker has ended or need not be watched any more. */
void draining_end(struct proc *p);

#endif
