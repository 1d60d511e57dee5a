/*
 * ending: how a worker's process ended. One structure goes the whole way: worker/ fills in what
 * the kernel says, the core adds what follows from it, and the journal keeps it.
 */
#ifndef BROOD_CORE_ENDING_H
#define BROOD_CORE_ENDING_H

#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/model/state.h"

struct ending {
	/* From wait4(). */
	int code; /* exit status; -1 = a signal ended the process, or, without a signal, not known */
	int signal; /* 0 = none did */
	bool core_dumped;
	uint64_t user_us, system_us; /* processor time */
	uint64_t max_rss_bytes;
	/* From the core. */
	enum cause cause;
	bool expected; /* the master had told the worker to end, or `done` */
	bool done; /* it ended by itself with status 0, its work done: `restart` wants no other */
	bool daemonised; /* it put itself into the background: a child of it lives on */
	bool at_memory_limit; /* it had outgrown max_memory or max_memory_hard */
	bool was_ready;
	bool was_forced; /* the master had sent abort_signal or SIGKILL */
	uint64_t uptime_us;
};

#endif
