/*
 * cpuwait: finds out how long the threads of some processes may have been waiting for a CPU. The kernel
 * reports a wait only when it is over, so this compares the runnable threads of successive samples.
 */
#ifndef BROOD_LINUX_CPUWAIT_H
#define BROOD_LINUX_CPUWAIT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CPUWAIT_RUNNABLE_MAX 32

struct cpuwait_thread {
	pid_t id;
	uint64_t cpu_us; /* since it started */
	uint64_t waited_us;
};

/* The previous sample. All zero means that there is none. */
struct cpuwait {
	uint64_t sampled_us; /* clock_now_us() */
	struct cpuwait_thread runnable[CPUWAIT_RUNNABLE_MAX];
	size_t len;
};

/* Samples the first 256 threads of the processes, and replaces *w. Returns an upper bound of the longest
 * current wait, in microseconds: 0 if no thread is runnable or /proc does not tell, and the age of the
 * previous sample for a thread that was not in it. */
uint64_t cpuwait_sample(struct cpuwait *w, const pid_t *pids, size_t pids_len);

#endif
