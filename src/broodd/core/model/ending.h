/*
 * ending: how a worker's process ended. worker/ fills in what the kernel reports, the core adds its
 * conclusions, and the journal stores the result.
 */
#ifndef BROOD_CORE_ENDING_H
#define BROOD_CORE_ENDING_H

#include <stdint.h>

#include "broodd/core/model/state.h"

struct ending {
	/* From wait4(). */
	int code; /* the exit code; -1 if it died of a signal, or if the status is unknown */
	int signal; /* 0 = none */
	bool core_dumped;
	uint64_t user_us, system_us; /* CPU time */
	uint64_t max_rss_bytes;
	/* From the core. */
	enum cause cause;
	bool expected; /* the master had told the worker to stop, or it is `done` */
	bool done; /* a job that exited with 0, and that `restart` does not start again */
	bool daemonised; /* it put itself into the background, and left a child running */
	bool at_memory_limit; /* it had outgrown max_memory or max_memory_hard */
	bool was_ready;
	bool was_forced; /* the master had sent abort_signal or SIGKILL */
	uint64_t uptime_us;
};

#endif
