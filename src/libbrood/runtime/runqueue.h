/*
 * runtime/runqueue: the runnable tasks of one scheduler thread, and the order in which that thread and
 * thieves take them. The caller holds the scheduler's lock.
 *
 * Woken tasks run in FIFO order. Tasks spawned by a task wait in a second list, from which the owner
 * takes the newest and a thief the oldest. A recursive fork-join therefore runs depth-first on few
 * stacks, and a thief gets the largest piece of work.
 */
#ifndef BROOD_RUNTIME_RUNQUEUE_H
#define BROOD_RUNTIME_RUNQUEUE_H

struct brood_task;

enum runqueue_slot {
	RUNQUEUE_LAST, /* after the other woken tasks */
	RUNQUEUE_FIRST, /* before them */
	RUNQUEUE_SPAWNED,
};

/* All zero is empty. */
struct runqueue {
	struct brood_task *woken, *spawned;
	unsigned n_pops;
	unsigned n_pops_seen; /* n_pops + 1 at the last steal that was declined */
};

void runqueue_push(struct runqueue *q, struct brood_task *t, enum runqueue_slot slot);
/* Removes and returns the owner's next task, or NULL if q is empty. */
struct brood_task *runqueue_pop(struct runqueue *q);
/* Removes and returns a task for another thread. Returns NULL if q is empty, and also if q has a single
 * task and its owner has switched tasks since the last attempt: the owner is about to run that one, and
 * moving it would cost more than it gains. */
struct brood_task *runqueue_steal(struct runqueue *q);
/* Moves the oldest spawned task to the woken ones, so that newer ones cannot starve it. */
void runqueue_promote(struct runqueue *q);
/* Appends all tasks of from to the woken tasks of q. */
void runqueue_take_all(struct runqueue *q, struct runqueue *from);

static inline bool
runqueue_is_empty(const struct runqueue *q)
{
	return !q->woken && !q->spawned;
}

#endif
