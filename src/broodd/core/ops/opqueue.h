/*
 * opqueue: the operations on one app, one after the other. The head of the queue runs, the others wait.
 *
 * An operation does not wait for events but for a condition on the slots, which opqueue_advance() looks at after
 * each event. So it can't miss anything, whatever comes in between.
 */
#ifndef BROOD_CORE_OPQUEUE_H
#define BROOD_CORE_OPQUEUE_H

#include <stdbool.h>

#include "broodd/core/model/cluster.h"

/* The arguments of an operation; each kind reads only those that it needs. */
struct op_args {
	const struct core_target *target; /* START, RESTART, RELOAD; NULL = as it is */
	unsigned workers; /* SCALE */
	int slot; /* DRAIN, RESUME: -1 = all */
	const char *reason; /* SCALE: by the load; NULL = by an operator */
	bool under_way; /* ROLLBACK: the rollout has failed by now */
	struct generation *generation; /* RELOAD: one that exists, in place of target */
	unsigned deploy; /* as in struct op */
	bool is_step, undoes, adds; /* of a deploy; as in struct deploy_step */
};

/* Adds an operation, or lets r wait for the last one if that does the same. Returns 0; -EBUSY if too many wait; or
 * -ENOMEM. After an error the launch of the target still belongs to the caller. r may be NULL. */
int opqueue_add(struct app *a, enum op_kind kind, const struct op_args *args, struct request *r);
/* Runs the operations as far as they can go now. */
void opqueue_advance(struct app *a);
/* Notes why the operation that runs has failed. The operation ends when its condition holds. */
void opqueue_fail_head(struct app *a, const char *reason);
/* Takes op, which is the head or has not begun, off the queue, and answers all who wait for it. */
void opqueue_end(struct app *a, struct op *op, bool failed, const char *text);
/* The same for the head. */
void opqueue_end_head(struct app *a, bool failed, const char *text);
/* Ends all operations: the app is removed, or the master stops. */
void opqueue_fail_all(struct app *a, const char *reason);
/* Frees all operations without an answer to anybody, together with their app. */
void opqueue_done(struct app *a);

#endif
