/*
 * Read-only queries that determine whether an app is down, based on its slots, operations and outage.
 */
#include "broodd/core/slots/down.h"

#include "broodd/core/model/cluster.h"
#include "broodd/core/ops/firststart.h"
#include "broodd/core/ops/migration.h"
#include "broodd/core/ops/order.h"

bool
down_has_served(const struct app *a)
{
	return a->is_from_boot || a->ever_ready || (a->has_served && firststart_is_over(a->core));
}

/* A master in the foreground also retries the migrations of a saved instance, although it is no boot. */
static bool
is_owed_retries(const struct app *a)
{
	return down_has_served(a) || (a->has_served && !firststart_is_awaited(a->core));
}

bool
down_has_waiting_start(const struct app *a)
{
	const struct op *op = a->ops;

	return op && op->kind == OP_START && !op_is_running(op) && op->step.stage == STAGE_NONE &&
	       (a->ordered || a->release.of || timer_is_armed(&a->release.timer));
}

static bool
has_retrying_slot(const struct app *a)
{
	const struct generation *g = a->generation;

	return a->wanted == APP_RUN && !schedule_is_set(g) && app_has_starting_slot(a) &&
	       (g->conf->restart != RESTART_NEVER || (g->retries && app_is_migration(a)));
}

static bool
has_given_up(const struct app *a)
{
	for (unsigned i = 0; i < a->target_len; i++) {
		const struct slot *s = a->slots[i];

		if (s->state == SLOT_FAILED ||
		    (s->state == SLOT_EXITED && s->last_code != 0 && !s->excused))
			return a->wanted == APP_RUN && !schedule_is_set(a->generation);
	}
	return false;
}

/* Reloads of single apps can make a cycle of `after`, so the walk is bounded. */
static bool
is_behind_failure(const struct app *a)
{
	for (const struct app *n = a->core->apps; n && a; n = n->next, a = app_waits_for(a))
		if (a->outage.due_us != 0)
			return true;
	return false;
}

/* A boot's first attempt may outlast its operation, if a command has replaced that and failed. A database is left
 * alone once it has started, because it may be recovering. */
static bool
is_booting(const struct app *a)
{
	const struct op *op = a->ops;

	if (app_is_backing_off(a) || (a->generation->conf->is_service && app_has_starting_slot(a)))
		return false;
	return op ? op->kind == OP_START && !op->asked : !a->ever_ready;
}

enum down
down_state_of(const struct app *a)
{
	if (!a->generation || !is_owed_retries(a) || app_count_ready(a) > 0 ||
	    app_count_done(a) == a->target_len || a->core->shutdown != SHUTDOWN_NONE)
		return DOWN_NO;
	if (!a->retry.generation && !down_has_waiting_start(a) && !has_retrying_slot(a))
		return has_given_up(a) ? DOWN_FAILED : DOWN_NO;
	if (is_behind_failure(a))
		return DOWN_RETRYING;
	return is_booting(a) || a->retry.generation ? DOWN_BOOTING : DOWN_NO;
}

bool
down_is_retried(const struct app *a)
{
	enum down state = down_state_of(a);

	return state == DOWN_BOOTING || state == DOWN_RETRYING;
}
