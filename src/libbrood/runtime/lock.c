/*
 * lock: a spin-then-sleep lock and a thread parker, both on futex(2).
 */
#include "runtime/lock.h"

#include <errno.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Spinning backs off exponentially, so that the holder keeps the cache line for a run of calls. */
#define PAUSES_FIRST 8
#define PAUSES_MAX   512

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

void
lock_acquire_contended(struct lock *l)
{
	for (unsigned pauses = PAUSES_FIRST; pauses <= PAUSES_MAX; pauses *= 2) {
		pause_cpu(pauses);
		if (atomic_load(&l->state) == LOCK_FREE && lock_try(l))
			return;
	}
	while (atomic_exchange(&l->state, LOCK_CONTENDED) != LOCK_FREE)
		futex_call(&l->state, FUTEX_WAIT_PRIVATE, LOCK_CONTENDED, -1);
}

void
lock_wake(struct lock *l)
{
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
