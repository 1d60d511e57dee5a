/*
 * balancer: the functions of balance/ that lower folders call when listeners or workers change.
 * balance/ fills the table (balance_calls), and a test fills in what it needs. All functions are
 * for the thread of the event loop.
 */
#ifndef BROOD_LOOP_BALANCER_H
#define BROOD_LOOP_BALANCER_H

#include "broodd/core/event.h"

struct listener;
struct loop;
struct proc;

struct balancer {
	/* Updates the BPF program of ls: its sockets, or the workers that accept on it, have
	 * changed. */
	void (*steer)(struct loop *l, struct listener *ls);
	/* Before the loop sleeps, chooses again which accept queues of the app the master watches. */
	void (*settle_queues)(struct loop *l, const char *app);
	/* Does the same at once, because sockets of the app were opened or are about to be closed. */
	void (*reopen_queues)(struct loop *l, const char *app);

	/* Makes p->balance, what balance/ keeps of the worker. Returns false without memory. */
	bool (*join)(struct proc *p);
	/* The process p has ended: it gets no more connections. */
	void (*forget)(struct loop *l, struct proc *p);
	/* Frees p->balance, after forget(). */
	void (*free)(struct proc *p);

	/* balance = dispatch. The worker p asks for one more connection. Returns false if it has
	 * asked before, or if its app uses another balance. */
	bool (*take)(struct loop *l, struct proc *p);
	/* The worker p does not read its channel, and gets no more connections until it does. */
	void (*asleep)(struct proc *p);
	/* The worker p has answered a ping, so it reads its channel. */
	void (*awake)(struct loop *l, struct proc *p);
	/* The worker drains: it gets no more connections. */
	void (*leave)(struct loop *l, worker_id worker);
	/* The listeners of a worker or of an app have changed. */
	void (*settle_dispatch)(struct loop *l);
};

#endif
