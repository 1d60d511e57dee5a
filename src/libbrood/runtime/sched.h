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

#include <stdint.h>
#include <sys/types.h>

#include "brood.h"
#include "runtime/runqueue.h"

/* Every call of the library reads thread-local variables, and in a shared library the default model makes
 * each read a call of __tls_get_addr(). Only glibc can dlopen() a library that uses the faster one. */
#ifdef __GLIBC__
#define FAST_THREAD_LOCAL thread_local __attribute__((tls_model("initial-exec")))
#else
#define FAST_THREAD_LOCAL thread_local
#endif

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
/* The calling task is about to wait. Returns the task that its thread runs next, or NULL if the thread has
 * something else to do first. */
struct brood_task *sched_take_successor(void);
/* True if the calling task has used up its time slice and should yield. */
bool sched_should_yield(void);
/* Releases the lock while the calling thread sleeps on p, as parker_sleep() does. */
void sched_sleep(struct brood_sched *s, struct parker *p, int64_t us);

/* The following take the lock. */

/* Like brood_sched_new(), but adds at most `spares` threads for tasks that compute or block. */
struct brood_sched *sched_new(unsigned threads, unsigned spares);
/* Calls fn once, with the lock held, as soon as s has no tasks. That may be within this call. */
void sched_when_empty(struct brood_sched *s, brood_fn *fn, void *arg);
/* Cancels all tasks and waits up to ms milliseconds for them. Returns true if they have all ended. */
bool sched_cancel_all(struct brood_sched *s, int ms);

/* The following never wait for the lock, so they work while s is hung. */

/* Returns the uv_hrtime() since which s has been unable to start a task, or 0. That is the case while its
 * loop runs callbacks, and when every thread is stuck in a task and no more can be added. */
uint64_t sched_blocked_since_ns(const struct brood_sched *s);
/* True if that has lasted longer than an ordinary turn of the loop. */
bool sched_is_blocked(const struct brood_sched *s);
/* Returns the thread whose callback blocks s, or else the one whose task has run longest, or 0. */
pid_t sched_busiest_thread(const struct brood_sched *s);

#endif
