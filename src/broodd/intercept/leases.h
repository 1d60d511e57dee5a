/*
 * leases: the listeners that each worker's program listens on (take = auto), and how long the master
 * keeps those that no `listen` names.
 *
 * A claim ends with its worker, or when the program is found to have closed the socket. A port that
 * only a helper process listens on is shared like any other, but the next worker need not open it.
 * A helper is a descendant of a process of the worker that listens, too.
 */
#ifndef BROOD_PROCESS_LEASES_H
#define BROOD_PROCESS_LEASES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "broodd/core/event.h"

struct listener;
struct loop;
struct proc;

struct claim {
	struct listener *listener;
	bool named; /* by the configuration */
	bool inherited; /* the program bound nothing: the worker got the socket at its start */
	pid_t pid; /* the process that listens; 0 = not known */
	int number; /* its descriptor, where the search for the socket starts */
	ino_t origin; /* of the socket at that descriptor when listen() was called; 0 = not known */
	bool is_helpers;
	bool settled; /* the core was told */
	struct claim *next;
};

/* Adds a copy of claim to p, or updates the claim that p has on that listener. Without memory the
 * worker counts as not listening. */
void leases_add(struct proc *p, const struct claim *claim);
/* Tells the core and the steering about a new claim; call this after the call was answered. */
void leases_settle(struct loop *l, worker_id worker);
/* Ends the worker's claims on ports that its program has closed, except `port`, which it is
 * binding again. Closes the listeners that nobody needs any longer. */
void leases_release_closed(struct loop *l, worker_id worker, uint16_t port);
/* Does the same for all ports of all workers. */
void leases_review(struct loop *l);
/* Connections are waiting for the worker. The reason may be that it has closed one of its ports. */
void leases_on_stall(struct loop *l, worker_id worker);

/* Returns true if the program of p has called listen() at the address of ls. */
bool leases_has(const struct proc *p, const struct listener *ls);
/* For another master: the claims as a list, which leases_load() gives to the same worker. */
json_t *leases_save(const struct proc *p);
void leases_load(struct loop *l, struct proc *p, const json_t *list);
/* Frees the claims and bindings of a process that has ended. */
void leases_free(struct proc *p);

#endif
