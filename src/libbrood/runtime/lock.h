/*
 * runtime/lock: the two futex(2) primitives of the scheduler.
 *
 * A scheduler's lock stays held across a stack switch. ThreadSanitizer treats each stack as a thread
 * and would report a pthread mutex as unlocked by the wrong owner, so this lock has no owner.
 */
#ifndef BROOD_RUNTIME_LOCK_H
#define BROOD_RUNTIME_LOCK_H

#include <stdatomic.h>
#include <stdint.h>

#include "runtime/sanitizer.h"

/* All zero is unlocked. It is not recursive, and neither function changes errno. */
struct lock {
	atomic_int state;
};

enum { LOCK_FREE, LOCK_HELD, LOCK_CONTENDED };

void lock_acquire_contended(struct lock *l);
void lock_wake(struct lock *l);

static inline bool
lock_try(struct lock *l)
{
	int expected = LOCK_FREE;

	return atomic_compare_exchange_strong(&l->state, &expected, LOCK_HELD);
}

static inline void
lock_acquire(struct lock *l)
{
	if (!lock_try(l))
		lock_acquire_contended(l);
	/* The sanitizer does not see the atomics of a library that was built without it. */
	if (tsan_acquire != NULL)
		tsan_acquire(l);
}

static inline void
lock_release(struct lock *l)
{
	if (tsan_release != NULL)
		tsan_release(l);
	if (atomic_exchange(&l->state, LOCK_FREE) == LOCK_CONTENDED)
		lock_wake(l);
}

/* Lets one thread sleep until another wakes it. All zero is the initial state. It does not order memory
 * accesses: the sleeper takes a lock and rechecks its condition. */
struct parker {
	atomic_int is_woken;
};

/* Sleeps for at most us microseconds, or without a limit if us is negative. Returns at once if
 * parker_wake() was called since the last sleep, and may also return early for a signal. */
void parker_sleep(struct parker *p, int64_t us);
void parker_wake(struct parker *p);

#endif
