/*
 * runtime/sched: runs the tasks of one loop on several threads.
 *
 * A scheduler has a single loop, which owns all its descriptors and timers, and one lock that protects
 * the loop and its tasks. Library code runs with the lock held, and so do the loop's callbacks. The
 * program's code in tasks runs without it, in parallel, and so do the system calls of brood_read() and
 * its siblings. The rest of the library therefore needs no other changes to work on a scheduler than to
 * take the lock in each public function, with IN_LOOP() or IN_LIBRARY.
 *
 * A task switches to and from its thread with the lock held, and may resume on another thread. A thread
 * never holds the locks of two schedulers. Channel locks and loop->posted_lock nest inside this one.
 */
#ifndef BROOD_RUNTIME_SCHED_H
#define BROOD_RUNTIME_SCHED_H

#include <stdbool.h>

#include "brood.h"
#include "runtime/runqueue.h"

struct parker;

/* Makes the calling thread hold the lock of s and no other scheduler's; NULL: none. Returns the
 * scheduler whose lock it held before. errno is preserved. */
struct brood_sched *sched_swap_lock(struct brood_sched *s);
/* Returns the scheduler whose lock the calling thread holds, or NULL. */
struct brood_sched *sched_locked(void);

struct sched_guard {
	bool is_active;
	struct brood_sched *before;
};

static inline struct sched_guard
sched_guard_open(struct brood_sched *s)
{
	return s != NULL ? (struct sched_guard){true, sched_swap_lock(s)} : (struct sched_guard){0};
}

static inline void
sched_guard_close(const struct sched_guard *g)
{
	if (g->is_active)
		(void)sched_swap_lock(g->before);
}

/* A declaration that holds the lock of s until the end of the block. It may be nested, and does nothing
 * if s is NULL. */
#define IN_SCHED(s)                                                                             \
	__attribute__((cleanup(sched_guard_close), unused)) const struct sched_guard in_sched = \
	    sched_guard_open(s)

/* The following need the lock. */

/* Makes t runnable, preferably on the calling thread. */
void sched_push(struct brood_sched *s, struct brood_task *t, enum runqueue_slot slot);
/* True if the calling task has used up its time slice and should yield. */
bool sched_should_yield(void);
/* Releases the lock while the calling thread sleeps on p, as parker_sleep() does. */
void sched_sleep(struct brood_sched *s, struct parker *p, int ms);

/* The following take the lock. */

/* Calls fn once, with the lock held, as soon as s has no tasks. That may be within this call. */
void sched_when_empty(struct brood_sched *s, brood_fn *fn, void *arg);
/* Cancels all tasks and waits up to ms milliseconds for them. Returns true if they have all ended. */
bool sched_cancel_all(struct brood_sched *s, int ms);

#endif
