/*
 * balance: brings each connection to a worker that accepts it. struct balance is what this folder
 * keeps for the master, with one member for each file that has state. master.c makes the
 * structure, and each file makes and frees its own member.
 */
#ifndef BROOD_BALANCE_BALANCE_H
#define BROOD_BALANCE_BALANCE_H

#include <uv.h>

#include "broodd/dispatch/dispatch.h"
#include "broodd/dispatch/reclaim.h"
#include "broodd/loop/balancer.h"
#include "lib/linux/freeze.h"

struct balance {
	struct queues *queues; /* queues.c */
	struct activity *activities; /* activity.c: one for each app that is being sampled */
	struct pending_handshakes *handshakes; /* draining.c: leaving workers wait for them */
	struct dispatch *dispatch; /* dispatch.c */
	struct redistribution *redistribution; /* redistribute.c */
	struct epollsets *epollsets; /* epollsets.c: one entry for each app */
	struct sharing *sharing; /* sharing.c */
	uint64_t next_freeze_us; /* migrate.c: no serving worker is frozen before then */
	struct freeze paused; /* probe/pause.c: other workers, during a test connection */
	uint64_t next_pause_us; /* probe/shared.c pauses none before then */
	uv_timer_t wait_timer; /* probe/waithint.c; its data is NULL until it is needed */
};

/* What this folder keeps of one worker, from the start of its process to the end. proc->balance
 * points to it. */
struct balance_worker {
	struct proc *proc;
	struct watch
	    *watch; /* draining.c: NULL unless the master waits for its queue or requests */
	uint64_t frozen_us; /* migrate.c: when it was last frozen; 0 = never */
	struct probe *probe; /* probe.c: NULL unless the core probes it */
	struct probe *check; /* the same, for a health check */
	struct shared_test *shared_test; /* probe/shared.c: NULL unless it is being tested */
	const char *told_wait; /* probe/waithint.c: the last reason that it has logged, or NULL */
	struct taker taker; /* dispatch.c */
	bool takes; /* it has asked for a connection before */
	struct unread unread; /* reclaim.c */
	const struct listener *last_from; /* listener of its last connection; only compared */
};

/* The functions that the folders below this one call. */
extern const struct balancer balance_calls;

/* Starts the parts that work from the beginning. Returns 0, or a negative errno with a text. */
int balance_init(struct loop *l, struct err *e);
/* Closes everything, also after a balance_init() that failed halfway. */
void balance_done(struct loop *l);
/* Frees the memory that callbacks use, after the last turn of the loop. */
void balance_free(struct loop *l);

#endif
