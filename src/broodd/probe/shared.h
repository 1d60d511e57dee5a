/*
 * shared: PROBE_SHARED, which finds out whether a worker accepts connections on a socket that other workers
 * read too. core/sockets/sighting.h decides who is tested, and for how long.
 *
 * The evidence is a process of the worker that is waiting on that very socket, or that holds a connection from
 * it. The first shows an idle server and the second a busy one, and neither disturbs anybody.
 */
#ifndef BROOD_PROBE_SHARED_H
#define BROOD_PROBE_SHARED_H

struct loop;
struct proc;

/* Starts the test, or makes it check again at once. The core gets at most one EVENT_PROBED from a test. */
void shared_begin(struct loop *l, struct proc *proc);
/* Ends the worker's test, if it has one, without a result. */
void shared_end(struct proc *proc);

#endif
