/*
 * reclaim: takes connections back from a worker that does not read its channel. The worker asked
 * for a connection, and was then stopped or blocked, so the connection that the master sent waits
 * in its channel. After `stall_after` the master reads it from the worker's end of the channel, if
 * it has the right to copy that descriptor, and puts the other messages back. Either the worker or
 * the master reads a connection, so no two processes ever serve the same one.
 */
#ifndef BROOD_BALANCE_RECLAIM_H
#define BROOD_BALANCE_RECLAIM_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct proc;
struct reclaim;
struct balance_worker;

/* A connection that a worker was sent and may not have read. */
struct unread {
	uint64_t since_us; /* when it was sent, or looked at last; 0 = there is none */
	unsigned looks; /* that found it unread */
	const struct reclaim *by; /* the owner of the list that the worker is in */
	struct balance_worker *prev, *next;
};

struct reclaim_owner {
	/* Returns true if another worker would take the connection of p. */
	bool (*is_wanted)(void *arg, const struct proc *p);
	/* Hands over the connection that p has not read. The owner closes fd. */
	void (*returned)(void *arg, struct proc *p, int fd);
	void *arg;
};

struct reclaim *reclaim_new(struct loop *l, const struct reclaim_owner *owner); /* NULL: no memory */
/* Call this after a connection was sent to p. */
void reclaim_sent(struct reclaim *r, struct proc *p);
/* Call this when p has read it, or has ended. */
void reclaim_forget(struct reclaim *r, struct proc *p);
void reclaim_free(struct reclaim *r); /* frees the memory in a close callback; NULL is allowed */

#endif
