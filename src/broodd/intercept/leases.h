/*
 * leases: enters the ports of programs that call bind() in the table (worker/ports.h), and finds out
 * when a program has closed one.
 *
 * A port that only a helper process listens on is shared like any other, but the next worker need
 * not open it. A helper is a descendant of a process of the worker that listens, too.
 */
#ifndef BROOD_PROCESS_LEASES_H
#define BROOD_PROCESS_LEASES_H

#include <stdint.h>

#include "broodd/core/event.h"

struct bind_address;
struct lease;
struct loop;
struct proc;

/* Adds a copy of lease to p, or updates the lease that p has on that listener. Without memory the
 * worker counts as not listening. */
void leases_add(struct proc *p, const struct lease *lease);
/* Tells the core and the steering about a new lease; call this after the call was answered. */
void leases_settle(struct loop *l, worker_id worker);
/* Ends the worker's leases on ports that its program has closed, except on the address that it has
 * just bound. Closes the listeners that nobody needs any longer. */
void leases_release_closed(struct loop *l, worker_id worker, const struct bind_address *bound);
/* Does the same for all ports of all workers. */
void leases_review(struct loop *l);
/* Tells the core about a rollout's workers that live on without their server. Other workers are checked after
 * a listen() and at a stall. */
void leases_watch_servers(struct loop *l);
/* Returns true if a connection from p to the UNIX socket with that inode number (its low 32 bits) should be
 * refused, because p may be checking for another server before it binds the path. False if the socket is
 * unknown. */
bool leases_hide_file(const struct proc *p, uint32_t file);
/* Connections are waiting for the worker. The reason may be that it has closed one of its ports. */
void leases_on_stall(struct loop *l, worker_id worker);

#endif
