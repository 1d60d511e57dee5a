/*
 * opqueue: runs an app's operations in order. The head of the queue runs, and the others wait.
 *
 * An operation waits for a condition on the slots rather than for an event, and opqueue_advance()
 * checks it after each event. So the operation cannot miss anything that happens in between.
 */
#ifndef BROOD_CORE_OPQUEUE_H
#define BROOD_CORE_OPQUEUE_H

#include "broodd/core/model/cluster.h"

/* The arguments of an operation; each kind reads only those that it needs. */
struct op_args {
	/* START, RESTART, RELOAD; NULL keeps the app's generation. */
	const struct core_target *target;
	unsigned workers; /* SCALE */
	int slot; /* DRAIN, RESUME: -1 = all */
	const char *reason; /* SCALE: why autoscaling asks for it; NULL if an operator does */
	enum env_files env_files; /* ROLLBACK */
	bool under_way; /* ROLLBACK: it cancels a change in progress, which the caller fails */
	struct generation *generation; /* RELOAD: an existing generation, instead of `target` */
	unsigned deploy; /* as in struct op */
	bool is_step, undoes, adds; /* of a deploy; as in struct deploy_step */
};

/* Queues an operation. If the last queued one does the same, r waits for that one instead. Returns
 * 0, -EBUSY if the queue is full, or -ENOMEM. After an error, the caller still owns the target's
 * launch. r may be NULL. */
int opqueue_add(struct app *a, enum op_kind kind, const struct op_args *args, struct request *r);
/* Runs the operations as far as they can go now. */
void opqueue_advance(struct app *a);
/* Records why the running operation has failed. It still ends only when its condition holds. */
void opqueue_fail_head(struct app *a, const char *reason);
/* Removes op from the queue, and settles its requests. op must be the head, or must not have begun. */
void opqueue_end(struct app *a, struct op *op, bool failed, const char *text);
/* The same for the head. */
void opqueue_end_head(struct app *a, bool failed, const char *text);
/* Fails all operations, because the app is being removed or the master is stopping. */
void opqueue_fail_all(struct app *a, const char *reason);
/* Frees all operations without replying. Call this only when freeing the app. */
void opqueue_done(struct app *a);

#endif
