/*
 * A program without a port is restarted, reloaded, edited and booted. It waits as long as its evidence requires, and
 * no longer.
 */
#ifndef BROOD_TESTS_SIM_JOBS_H
#define BROOD_TESTS_SIM_JOBS_H

#include "world.h"

/* What the simulator knows about the program, and keeps across a boot. Zeroed before the first run. */
struct job_history {
	uint64_t fingerprint; /* of the code on disk */
	bool is_busy; /* the program never goes idle */
	bool
	    was_seen_portless; /* a worker with that fingerprint was ready, and none has bound an address */
	bool was_seen_busy; /* such a worker also stayed busy, and none has been idle since */
	struct job_memory saved; /* what the master has saved */
};

/* Runs the program in an empty core. If an earlier run has filled h, this one is a boot. */
void live_with_job(struct sim *s, struct job_history *h);

#endif
