/*
 * Keeps a blocked worker from delaying new connections. Steering avoids a worker once it is known
 * to be stalled. These five methods take care of the connections that reach it before then:
 *
 *   method     applies to                  who accepts instead                  file
 *   dispatch   TOPOLOGY_DISPATCHED         the next worker that asks            dispatch/dispatch.c
 *   epoll set  workers that use libbrood   a neighbor, woken by the kernel      balance/epollsets.c
 *   pairs      TOPOLOGY_PAIRED             the other worker on the socket       balance/sharing.c
 *   handoff    plan.takes_handoff          the master, which passes them on     dispatch/redistribute.c
 *   migration  other steered sockets       others, after the kernel moves them  balance/migrate.c
 *
 * The first three work without a stall being detected. The last two move an accept queue when the
 * core asks for it (ACTION_REDISTRIBUTE). All functions run in the event loop's thread.
 */
#ifndef BROOD_BALANCE_RESCUE_H
#define BROOD_BALANCE_RESCUE_H

struct action;
struct err;
struct listener;
struct loop;
struct proc;

enum requeue_result {
	REQUEUE_UNAVAILABLE, /* the method does not work for this listener, or on this machine */
	REQUEUE_SKIPPED, /* the queue is empty, or cannot be moved at the moment */
	REQUEUE_ATTEMPTED,
};

/* One method. Each member may be NULL, and has the contract of the rescue_ function of its name. */
struct rescue_method {
	int (*init)(struct loop *l, struct err *e);
	void (*done)(struct loop *l);
	void (*before_action)(struct loop *l, const struct action *a);
	void (*after_action)(struct loop *l, const struct action *a);
	void (*forget)(struct loop *l, struct proc *p);
	enum requeue_result (*requeue)(
	    struct loop *l, const struct action *a, struct listener *ls, unsigned *moved);
};

/* Returns 0, or a negative errno with a message in e. */
int rescue_init(struct loop *l, struct err *e);
/* Closes everything, even if rescue_init() failed halfway. */
void rescue_done(struct loop *l);

/* Call these around every action of the core. An action that concerns only one method, such as
 * ACTION_KICK, is carried out by rescue_after_action(). */
void rescue_before_action(struct loop *l, const struct action *a);
void rescue_after_action(struct loop *l, const struct action *a);
/* Call this when the worker's process has ended or could not be started. */
void rescue_forget(struct loop *l, struct proc *p);

/* Moves waiting connections to other workers, using the first method that is available. `a` is an
 * ACTION_REDISTRIBUTE for an existing app, and names a socket that the steered listener ls has. Adds
 * the number of connections that were moved to *moved. */
enum requeue_result rescue_requeue(
    struct loop *l, const struct action *a, struct listener *ls, unsigned *moved);

#endif
