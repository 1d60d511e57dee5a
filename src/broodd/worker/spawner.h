/*
 * spawner: starts one worker: its pipes, its channel, its process.
 */
#ifndef BROOD_PROCESS_SPAWNER_H
#define BROOD_PROCESS_SPAWNER_H

#include <stdbool.h>
#include <sys/types.h>

#include "broodd/core/event.h"

struct loop;
struct launch;

struct start_request {
	worker_id worker;
	char app[49];
	unsigned slot, seat, generation;
	unsigned number; /* the worker's own number; only in Node's cluster it can differ from slot */
	bool alone;			/* no other worker uses its twin socket: it may be
					 * any program */
	struct launch *launch;		/* the core keeps this until it knows the outcome */
};

/* Starts the worker. Returns 0 with the pid, or a negative errno with the name of the step that
 * failed. */
int start_worker(struct loop *l, const struct start_request *q, pid_t *ret_pid,
    const char **ret_what);
/* Recreates the NOTIFY_SOCKET of each running worker if its file was removed from the run directory. Returns
 * true if the keeper needs a new snapshot. */
bool spawner_restore_sockets(struct loop *l);

#endif
