/*
 * steady_clock: a monotonic clock that does not count the time during which the test is descheduled.
 *
 * Some tests run a server and its client in one loop, with short timeouts that the client must not
 * miss. After ignore_stalls(), at most STEADY_STEP_MS pass between two readings of the clock, plus
 * the timeouts of epoll_wait() that have run out or were interrupted. The functions below replace
 * the C library's, for libuv too. Other threads keep the real clock.
 */
#ifndef BROOD_TESTS_UNIT_STEADY_CLOCK_H
#define BROOD_TESTS_UNIT_STEADY_CLOCK_H

#include <dlfcn.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define STEADY_STEP_MS   5
#define STEADY_NS_PER_MS INT64_C(1000000)
#define STEADY_NS_PER_S  INT64_C(1000000000)
#define STEADY_EXPORT    __attribute__((visibility("default")))

static thread_local struct {
	bool is_on;
	int64_t now_ns;
	int64_t real_ns; /* at the previous reading */
	int64_t slept_ns; /* since then, on purpose */
} steady;

static inline int64_t
steady_real_ns(void)
{
	struct timespec real;

	(void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &real);
	return real.tv_sec * STEADY_NS_PER_S + real.tv_nsec;
}

/* Applies to the calling thread and to the tests that it forks. */
static inline void
ignore_stalls(void)
{
	steady.now_ns = steady.real_ns = steady_real_ns();
	steady.is_on = true;
}

/* Takes the place of a sleep, which this clock would not count. */
static inline void
advance_clock(int ms)
{
	steady.now_ns += ms * STEADY_NS_PER_MS;
}

STEADY_EXPORT int
clock_gettime(clockid_t id, struct timespec *ret)
{
	int64_t passed_ns, most_ns = steady.slept_ns + STEADY_STEP_MS * STEADY_NS_PER_MS;

	if (!steady.is_on || (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE))
		return (int)syscall(SYS_clock_gettime, id, ret);
	passed_ns = steady_real_ns() - steady.real_ns;
	steady.real_ns += passed_ns;
	steady.now_ns += passed_ns < most_ns ? passed_ns : most_ns;
	steady.slept_ns = 0;
	ret->tv_sec = (time_t)(steady.now_ns / STEADY_NS_PER_S);
	ret->tv_nsec = (long)(steady.now_ns % STEADY_NS_PER_S);
	return 0;
}

/* Calls the next definition, not the kernel, because ThreadSanitizer has to see the wait. */
STEADY_EXPORT int
epoll_pwait(int set, struct epoll_event *events, int len, int ms, const sigset_t *mask)
{
	static thread_local int (*next)(int, struct epoll_event *, int, int, const sigset_t *);
	int n;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "epoll_pwait");
	n = next(set, events, len, ms, mask);
	if (n <= 0 && ms > 0)
		steady.slept_ns += ms * STEADY_NS_PER_MS;
	return n;
}

STEADY_EXPORT int
epoll_wait(int set, struct epoll_event *events, int len, int ms)
{
	return epoll_pwait(set, events, len, ms, NULL);
}

#endif
