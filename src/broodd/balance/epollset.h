/*
 * epollset: the epoll sets in which the workers of one app wait for connections, and the order in
 * which the kernel wakes these workers. This file does not know the event loop; epollsets.c calls
 * it for the core.
 *
 * The kernel goes through the exclusive waiters of a socket in the order in which they were
 * registered, and wakes the first one that sleeps. So that order decides who accepts. The worker in
 * slot s reads its own socket and those of the next slots, s+1, s+2, ... (mod width), up to `reach`
 * of them. Therefore the socket of a slot t is read, in this order, by:
 *
 *   t < width (slots in use)       the worker of slot t, then those of the slots t-1, t-2, ...
 *   t >= width (slots given up)    the readers of slot t mod width, so that connections that arrive
 *                                  late are accepted
 *   a seat that is left alone      only the worker that has the seat, because it may be any program
 *                                  and make the socket blocking (R13)
 *
 * The kernel cannot change an exclusive registration (R11), so it is always removed and added
 * again, also to change the order (R10). The kernel then checks the socket again, and reports a
 * connection that already waits there. But if a worker was woken for a connection and its
 * registration is removed before it accepts, no other worker is woken (R9). So whenever a set is
 * emptied, the other workers are woken for the connections that wait.
 */
#ifndef BROOD_BALANCE_EPOLLSET_H
#define BROOD_BALANCE_EPOLLSET_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "broodd/core/event.h"

struct channel_ring;
struct listener;
struct epollset_group;

#define WAITSET_WIDE  64 /* with more slots than this, a walk through all of them costs too much */
#define WAITSET_REACH 7  /* number of neighbours in that case */

/* A listener and the name by which the worker knows it. Both live as long as the worker. */
struct epollset_source {
	const struct listener *listener;
	const char *name;
};

struct epollset_worker {
	worker_id id;
	unsigned slot, seat;
	unsigned neighbours; /* 0 = all */
	bool own_slot_only;
	const struct epollset_source *sources; /* copied */
	size_t sources_len;
};

/* Sends a message with descriptors to the worker. Returns 0 or a negative errno. */
typedef int (*epollset_send_fn)(void *arg, worker_id worker, const struct channel_ring *message);

/* Returns NULL if out of memory. */
struct epollset_group *epollset_group_new(epollset_send_fn send, void *arg);
void epollset_group_free(struct epollset_group *g); /* NULL is fine */
/* Returns true if no worker has a set and no seat is left alone. */
bool epollset_group_is_idle(const struct epollset_group *g);

/* The functions below return 0 or a negative errno. After an error they go on with the rest, and
 * return the first error. They do nothing for a worker without a set. */

/* Sends the worker an empty set, with the listeners that the set may hold later. On failure the
 * worker has no set. */
int epollset_give(struct epollset_group *g, const struct epollset_worker *who, unsigned width);
/* The worker is to get its HTTP check: adds its own sockets to its set. Its seat is still left alone. */
int epollset_begin_trial(struct epollset_group *g, worker_id worker);
/* The worker is ready: fills its set, and registers the others again behind it at its own seat. */
int epollset_join(struct epollset_group *g, worker_id worker, unsigned width);
/* Empties the worker's set, so that it accepts no more connections, except for an event that it has
 * already read from the set. */
void epollset_cut(struct epollset_group *g, worker_id worker);
/* The worker's process has ended: empties its set, and closes the master's copy. Otherwise
 * registrations would stay in the set if another process has inherited it (R12). Its seat is not
 * left alone any more. */
int epollset_forget(struct epollset_group *g, worker_id worker);
/* A connection waits at a seat: makes the worker check the socket again. */
int epollset_kick(struct epollset_group *g, worker_id worker, unsigned slot, unsigned seat);
/* From now on only that worker reads the seat, because it may be any program. */
int epollset_leave_alone(struct epollset_group *g, worker_id worker, unsigned slot, unsigned seat);
/* Call this when the number of slots in use, or of sockets, may have changed. */
int epollset_settle(struct epollset_group *g, unsigned width);

/* For another master: the sets with what is registered in them. After epollset_load_group(), each worker
 * comes back by epollset_load(), with its sources in `who`. */
json_t *epollset_save(const struct epollset_group *g);
int epollset_load_group(struct epollset_group *g, const json_t *o);
int epollset_load(
    struct epollset_group *g, const struct epollset_worker *who, const json_t *member);

/* Returns true if a worker with a set knows this listener. Its sockets must then be
 * non-blocking. */
bool epollset_uses(const struct epollset_group *g, const struct listener *ls);

#endif
