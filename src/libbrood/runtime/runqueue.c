/*
 * runqueue: two lists of runnable tasks, linked through prev_woken and next_woken, oldest first.
 */
#include "runtime/runqueue.h"

#include <utlist.h>

#include "runtime/task.h"

#define SPAWNED_EVERY 16 /* pops, so that woken tasks cannot starve spawned ones */

static struct brood_task *
unlink_task(struct brood_task **list, struct brood_task *t)
{
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): a head without a successor is its own prev */
	DL_DELETE2(*list, t, prev_woken, next_woken);
	return t;
}

void
runqueue_push(struct runqueue *q, struct brood_task *t, enum runqueue_slot slot)
{
	struct brood_task **list = slot == RUNQUEUE_SPAWNED ? &q->spawned : &q->woken;

	if (slot == RUNQUEUE_FIRST)
		DL_PREPEND2(*list, t, prev_woken, next_woken);
	else
		DL_APPEND2(*list, t, prev_woken, next_woken);
}

struct brood_task *
runqueue_pop(struct runqueue *q)
{
	bool prefers_spawned = ++q->n_pops % SPAWNED_EVERY == 0;

	if (q->spawned != NULL && (q->woken == NULL || prefers_spawned))
		return unlink_task(&q->spawned, q->spawned->prev_woken);
	return q->woken != NULL ? unlink_task(&q->woken, q->woken) : NULL;
}

struct brood_task *
runqueue_steal(struct runqueue *q)
{
	struct brood_task **list = q->spawned != NULL ? &q->spawned : &q->woken;
	bool is_single;

	if (*list == NULL)
		return NULL;
	is_single = (*list)->next_woken == NULL && (q->spawned == NULL || q->woken == NULL);
	if (is_single && q->n_pops_seen != q->n_pops + 1) {
		q->n_pops_seen = q->n_pops + 1;
		return NULL;
	}
	return unlink_task(list, *list);
}

void
runqueue_promote(struct runqueue *q)
{
	if (q->spawned != NULL)
		runqueue_push(q, unlink_task(&q->spawned, q->spawned), RUNQUEUE_LAST);
}

void
runqueue_take_all(struct runqueue *q, struct runqueue *from)
{
	DL_CONCAT2(q->woken, from->woken, prev_woken, next_woken);
	DL_CONCAT2(q->woken, from->spawned, prev_woken, next_woken);
	from->woken = from->spawned = NULL;
}
