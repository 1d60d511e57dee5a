/*
 * lock: a spin-then-sleep lock and a thread parker, both on futex(2).
 */
#include "runtime/lock.h"

#include <errno.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "runtime/sanitizer.h"

/* Spinning backs off exponentially, so that the holder keeps the cache line for a run of calls. */
#define PAUSES_FIRST 8
#define PAUSES_MAX   512

enum { UNLOCKED, LOCKED, CONTENDED };

static void
futex_call(atomic_int *word, int op, int value, int64_t us)
{
	/* SYS_futex takes a timespec of two longs, also where time_t has 64 bits and long has 32. */
	const long timeout[2] = {(long)(us / 1000000), (long)(us % 1000000 * 1000)};
	int error = errno;

	(void)syscall(SYS_futex, word, op, value, us >= 0 ? timeout : NULL, NULL, 0);
	errno = error;
}

static void
pause_cpu(unsigned times)
{
	while (times-- > 0) {
#if defined(__x86_64__) || defined(__i386__)
		__builtin_ia32_pause();
#elif defined(__aarch64__)
		__asm__ volatile("isb");
#else
		__asm__ volatile("");
#endif
	}
}

static bool
try_acquire(struct lock *l)
{
	int expected = UNLOCKED;

	return atomic_compare_exchange_strong(&l->state, &expected, LOCKED);
}

static void
acquire_contended(struct lock *l)
{
	for (unsigned pauses = PAUSES_FIRST; pauses <= PAUSES_MAX; pauses *= 2) {
		pause_cpu(pauses);
		if (atomic_load(&l->state) == UNLOCKED && try_acquire(l))
			return;
	}
	while (atomic_exchange(&l->state, CONTENDED) != UNLOCKED)
		futex_call(&l->state, FUTEX_WAIT_PRIVATE, CONTENDED, -1);
}

void
lock_acquire(struct lock *l)
{
	if (!try_acquire(l))
		acquire_contended(l);
	/* The sanitizer does not see the atomics of a library that was built without it. */
	if (tsan_acquire != NULL)
		tsan_acquire(l);
}

void
lock_release(struct lock *l)
{
	if (tsan_release != NULL)
		tsan_release(l);
	if (atomic_exchange(&l->state, UNLOCKED) == CONTENDED)
		futex_call(&l->state, FUTEX_WAKE_PRIVATE, 1, -1);
}

void
parker_sleep(struct parker *p, int64_t us)
{
	futex_call(&p->is_woken, FUTEX_WAIT_PRIVATE, 0, us);
	atomic_store(&p->is_woken, 0);
}

void
parker_wake(struct parker *p)
{
	atomic_store(&p->is_woken, 1);
	futex_call(&p->is_woken, FUTEX_WAKE_PRIVATE, 1, -1);
}
