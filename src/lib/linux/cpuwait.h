/*
 * cpuwait: finds out how long the threads of some processes may have been waiting for a CPU. The kernel
 * reports a wait only when it is over, so this compares the runnable threads of successive samples.
 */
#ifndef BROOD_LINUX_CPUWAIT_H
#define BROOD_LINUX_CPUWAIT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CPUWAIT_THREADS_MAX 32 /* with more, a sample is slow, and one of them is always waiting */

struct cpuwait_thread {
	pid_t id;
	uint64_t cpu_us; /* since it started */
	uint64_t waited_us;
};

/* The previous sample. All zero means that there is none. */
struct cpuwait {
	uint64_t sampled_us; /* clock_now_us() */
	struct cpuwait_thread runnable[CPUWAIT_THREADS_MAX];
	size_t len;
};

/* Samples the threads of the processes, and replaces *w. Returns an upper bound of the longest current
 * wait, in microseconds. For a thread that was not in the previous sample, that is the sample's age.
 * Returns 0 if no thread is runnable, /proc is unreadable, or there are too many threads. */
uint64_t cpuwait_sample(struct cpuwait *w, const pid_t *pids, size_t pids_len);

#endif
