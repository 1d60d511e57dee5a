/*
 * prefork: finds the children that a server such as Puma or uvicorn has started to serve its socket.
 */
#ifndef BROOD_WORKER_PREFORK_H
#define BROOD_WORKER_PREFORK_H

#include <stdint.h>
#include <sys/types.h>

/* Returns the oldest such child of process pid, or 0 if there is none or /proc does not tell. It may
 * be a child that has failed and has not been reaped yet. If the process could be such a server, adds
 * to *reaped a number that grows with each child that it reaps. */
pid_t prefork_find_eldest(pid_t pid, uint64_t *reaped);

#endif
