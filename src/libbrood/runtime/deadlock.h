/*
 * runtime/deadlock: proves that the tasks of a loop can never run again.
 *
 * Any thread may send on a channel, including one that the library has never seen. So a deadlock is
 * reported only if the loop has no timer, descriptor or job that could wake a task, and the kernel's
 * count of threads shows that every other thread of the process is asleep inside the library. When in
 * doubt, for example without /proc, there is no report.
 */
#ifndef BROOD_RUNTIME_DEADLOCK_H
#define BROOD_RUNTIME_DEADLOCK_H

#include "brood.h"

#define DEADLOCK_TEXT "deadlock: all tasks are waiting, and nothing can wake them"

/* Adds delta to the number of threads that sleep until another thread wakes them. Whoever wakes such a
 * thread subtracts it, unless the reason for waking it also shows in the loop. */
void deadlock_count_sleepers(int delta);

/* True if nothing can wake a task of loop. The caller runs the loop or holds its scheduler's lock, and
 * knows that no task is runnable. n_threads is the number of threads that belong to the loop. */
bool deadlock_is_certain(struct brood_loop *loop, unsigned n_threads);

/* Returns the milliseconds until the next check, given the previous delay or 0. The delay doubles, so an
 * idle process rarely wakes up. */
int deadlock_next_delay_ms(int previous_ms);

/* Called before a loop without a scheduler polls. If it is waiting only for channels, this schedules a
 * check that raises -EDEADLK. */
void deadlock_watch(struct brood_loop *loop);

#endif
