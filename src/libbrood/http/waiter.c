/*
 * waiter: see waiter.h.
 */
#include "http/waiter.h"

#include <errno.h>

#include <utlist.h>

#include "runtime/task.h"

/* On the stack of the task that waits. */
struct waiting {
	struct brood_task *task;
	struct waiting *prev, *next;
	bool is_listed;
};

/* waiter_tell() looks whether the task still waits, so there is nothing to undo. */
static bool
stop_waiting(struct brood_task *t)
{
	(void)t;
	return true;
}

int
waiter_wait(struct waiter *w, const struct brood_loop *loop)
{
	struct waiting me = {.is_listed = true};
	int r = w->fn == NULL && loop_of_caller() == loop ? task_begin_wait(&me.task) : -EPERM;

	if (r == -EPERM) {
		w->is_due = true;
		return -EAGAIN;
	}
	if (r < 0)
		return r;
	/* cppcheck-suppress autoVariables ; me leaves the list before this function returns */
	DL_APPEND(w->tasks, &me);
	r = task_wait(me.task, stop_waiting);
	/* After waiter_end() there is no w any more. */
	if (!me.is_listed)
		return -EBADF;
	DL_DELETE(w->tasks, &me);
	return r;
}

void
waiter_tell(struct waiter *w, struct brood_request *r)
{
	struct waiting *one;

	DL_FOREACH (w->tasks, one)
		if (one->task->state == TASK_WAITING)
			task_wake(one->task, 0);
	if (!w->is_due)
		return;
	w->is_due = false;
	if (w->fn != NULL)
		w->fn(r, w->arg);
}

/* Also a task that was woken before, and has not run since, must not touch the request. */
void
waiter_end(struct waiter *w)
{
	struct waiting *one;

	DL_FOREACH (w->tasks, one) {
		one->is_listed = false;
		if (one->task->state == TASK_WAITING)
			task_wake(one->task, 0);
	}
	*w = (struct waiter){0};
}
