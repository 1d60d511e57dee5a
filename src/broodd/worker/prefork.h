/*
 * prefork: finds the children that a server such as Puma or uvicorn has started to serve its socket.
 */
#ifndef BROOD_WORKER_PREFORK_H
#define BROOD_WORKER_PREFORK_H

#include <stdint.h>
#include <sys/types.h>

struct loop;
struct worker;

/* Returns true if w has called bind() or listen() for a port, or runs a well-known server. Until
 * then, its children are more likely a process pool, which inherits the master's socket as well. */
bool prefork_is_possible(struct loop *l, const struct worker *w);

/* Returns the oldest such child of w's process pid, or 0 if there is none or /proc does not tell. It
 * may be a child that has failed and has not been reaped yet. If the process could be such a server, adds
 * to *reaped a number that grows with each child that it reaps. */
pid_t prefork_find_eldest(const struct worker *w, pid_t pid, uint64_t *reaped);

/* Returns true if w serves, and one of its processes leaves a listening socket to two or more children.
 * This is a sample of /proc, and can be wrong either way, so use it only for advice. */
bool prefork_has_workers(const struct worker *w);

#endif
