/*
 * deployorder: `after` always decides. An app that an early step depends on becomes early too, so the
 * phases of a deploy never contradict it. All steps come from one configuration, which has no cycles.
 */
#include "broodd/core/deploy/deployorder.h"

#include "broodd/core/model/cluster.h"
#include "broodd/core/slots/appkind.h"
#include "broodd/core/ops/migration.h"
#include "broodd/core/ops/operation.h"
#include "broodd/core/ops/order.h"

/* A start gives its target to the app before it begins. */
static const struct generation *
target_of(const struct app *a)
{
	return a->ops->target ? a->ops->target : a->generation;
}

/* Returns true if the step of a waits for that of `first`. A rollback reverses the order, but does not
 * wait for an app whose old workers have to stop first. */
static bool
follows(const struct app *a, const struct app *first)
{
	const struct op *op = a->ops;

	if (a == first || op->kind == OP_REMOVE)
		return false;
	if (op->step.undoes)
		return first->ops->step.role != ROLE_LAST &&
		       generation_comes_after(first->ops->step.from, a);
	return generation_comes_after(target_of(a), first);
}

/* --- roles ---------------------------------------------------------------------------------- */

static bool
starts_workers(const struct app *a)
{
	const struct op *op = a->ops;

	return op->kind == OP_START || op->kind == OP_RESTART ||
	       (op->kind == OP_RELOAD && app_is_meant_to_run(a) && !op->step.skips);
}

/* A program with `restart = never` may be meant to run forever. So a deploy waits for its end only if it
 * ended the last time, or if it is a migration. */
static bool
must_end(const struct app *a, const struct generation *g)
{
	return (g->conf->restart != RESTART_ALWAYS && app_has_ended(a)) || migration_is_of(a, g);
}

static enum deploy_role
own_role(const struct app *a)
{
	const struct generation *g = target_of(a);
	bool serves = app_count_ready(a) > 0;

	if (!starts_workers(a) || schedule_is_set(g))
		return ROLE_DEFERRED;
	if (!a->ops->step.undoes) {
		if (app_is_job(a, g) &&
		    (must_end(a, g) || (g->conf->restart == RESTART_NEVER && !serves)))
			return ROLE_JOB;
		if (g->conf->is_service)
			return ROLE_SERVICE;
	}
	return serves && appkind_needs_vacancy(a, g) ? ROLE_LAST : ROLE_APP;
}

/* Moves the steps that a depends on into its own phase, or an earlier one. Returns true if there were any. */
static bool
promote_dependencies(const struct app *a)
{
	enum deploy_role role = a->ops->step.role;
	bool any = false;

	if (role == ROLE_JOB || step_needs_release(a))
		role = ROLE_SERVICE;
	FOREACH_PLANNED (a->core, first) {
		enum deploy_role *other = &first->ops->step.role;

		if ((*other == ROLE_APP || *other == ROLE_LAST) && *other > role &&
		    follows(a, first)) {
			*other = role;
			any = true;
		}
	}
	return any;
}

void
step_assign_roles(struct core *c)
{
	bool again = true;

	FOREACH_PLANNED (c, a) {
		struct deploy_step *step = &a->ops->step;

		step->skips = step->undoes && a->ops->kind == OP_RELOAD &&
		              (app_has_ended(a) || (a->retry.generation && app_is_migration(a))) &&
		              target_of(a)->conf->restart != RESTART_ALWAYS &&
		              !schedule_is_set(a->generation) && !schedule_is_set(target_of(a));
		step->role = own_role(a);
		step->must_end = step->role == ROLE_JOB && must_end(a, target_of(a));
	}
	while (again) {
		again = false;
		FOREACH_PLANNED (c, a)
			again |= promote_dependencies(a);
	}
}

/* --- progress ------------------------------------------------------------------------------- */

bool
step_needs_release(const struct app *a)
{
	return starts_workers(a) && releasecommand_is_missing(target_of(a));
}

bool
step_is_working(const struct app *a)
{
	const struct generation *g = target_of(a);

	for (unsigned i = 0; a->ops->step.must_end && i < a->target_len; i++) {
		const struct worker *w =
		    a->slots[i]->next ? a->slots[i]->next : a->slots[i]->current;

		if (w && w->generation == g && !w->shown.announced && app_is_job(a, g))
			return true;
	}
	return false;
}

bool
step_is_complete(struct app *a)
{
	struct op *op = a->ops;

	if (op->step.role == ROLE_DEFERRED)
		return !step_needs_release(a);
	if (!op_is_running(op) || step_is_working(a))
		return false;
	if (a->rollout.state == ROLLOUT_NONE)
		return operation_is_over(a, op);
	return a->rollout.state == ROLLOUT_FORWARD && a->rollout.proved == PROVED_ALL;
}

bool
step_has_proved_first(struct app *a)
{
	return step_is_complete(a) ||
	       (a->rollout.state == ROLLOUT_FORWARD && a->rollout.proved == PROVED_FIRST);
}

bool
step_may_begin(const struct app *a)
{
	FOREACH_PLANNED (a->core, first) {
		bool is_app = first->ops->step.role == ROLE_APP;

		if (follows(a, first) &&
		    !(is_app ? step_has_proved_first(first) : step_is_complete(first)))
			return false;
	}
	return true;
}
