/*
 * shutdown: the end of the master: asked for, or because nothing is left to do.
 */
#include "broodd/core/shutdown.h"

#include "lib/util/mem.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/slots/app.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/leave.h"
#include "broodd/core/ops/migration.h"
#include "broodd/core/ops/opqueue.h"
#include "broodd/core/ops/order.h"
#include "broodd/core/ops/releasecommand.h"
#include "broodd/core/ops/oprequest.h"
#include "broodd/core/deploy/rollout.h"

#define ORDER_US (CORE_SHUTDOWN_ORDER_MS * UINT64_C(1000))

static const int exit_system_error = 71; /* sysexits(3) EX_OSERR: a worker could not be ended */

static void
hurry_all(struct core *c, enum shutdown_mode mode)
{
	struct worker *w, *next;

	HASH_ITER (by_id, c->workers, w, next)
		worker_hurry(w, mode);
}

/* Ends what is under way in an app, which may go on for a while until its turn to stop comes. */
static void
end_changes(struct app *a)
{
	rollout_cancel(a, "the master is stopping");
	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i]->next)
			worker_leave(a->slots[i]->next, CAUSE_SHUTDOWN,
			    "canceled because the master is stopping", false);
	opqueue_fail_all(a, "the master is stopping");
}

void
shutdown_begin(struct core *c, enum shutdown_mode mode, struct request *r)
{
	bool first = c->shutdown == SHUTDOWN_NONE;
	struct action *act;

	if (r && request_add(&c->stopping, &c->stopping_len, r) != 0) {
		request_reply_now(c, r->id, REPLY_BUSY, "out of memory");
		mem_free(r);
	}
	if (mode <= c->shutdown)
		return;
	c->shutdown = mode;
	act = action_push(c, ACTION_NOTE);
	act->note.kind = NOTE_SHUTDOWN;
	text_set(act->text, shutdown_mode_to_string(mode));
	for (struct app *a = c->apps; a; a = a->next) {
		if (first)
			end_changes(a);
		releasecommand_end(a, mode >= SHUTDOWN_QUICK);
	}
	shutdown_in_order(c);
	hurry_all(c, mode);
}

static void
rest(struct app *a)
{
	app_rest(a, APP_REST, CAUSE_SHUTDOWN, "the master is stopping",
	    a->core->shutdown == SHUTDOWN_GRACEFUL);
}

/* Returns true if a has to wait for b because of shutdown_priority. */
static bool
holds_up(const struct app *b, const struct app *a)
{
	const struct conf_app *conf = b->generation ? b->generation->conf : NULL;

	return conf && a->wanted == APP_RUN && (b->wanted == APP_RUN || app_lives(b)) &&
	       conf->shutdown_priority > a->generation->conf->shutdown_priority &&
	       (conf->shutdown_wait || a->core->order_spent_us < ORDER_US);
}

static bool
must_wait(const struct app *a)
{
	for (const struct app *b = a->core->apps; b; b = b->next)
		if (holds_up(b, a))
			return true;
	return order_is_needed(a);
}

static void
pause_order_wait(struct core *c)
{
	uint64_t due_us = c->order_wait.due_us;

	if (timer_is_armed(&c->order_wait) && due_us > c->now_us)
		c->order_spent_us -= due_us - c->now_us < ORDER_US ? due_us - c->now_us : ORDER_US;
	timer_drop(&c->timers, &c->order_wait);
}

/* Apps without shutdown_wait share one allowance, so that the last app gets its signal well before `docker stop`
 * kills the container. It runs only while one of them is stopping and holds up another app. */
static void
resume_order_wait(struct core *c)
{
	for (const struct app *b = c->apps; b; b = b->next) {
		for (const struct app *a = c->apps; a && b->wanted != APP_RUN; a = a->next) {
			if (!holds_up(b, a) || b->generation->conf->shutdown_wait)
				continue;
			timer_arm(
			    &c->timers, &c->order_wait, c->now_us + ORDER_US - c->order_spent_us);
			c->order_spent_us = ORDER_US;
			return;
		}
	}
}

/* Stops the apps that need not wait for another. Returns true if there were any. */
static bool
rest_next(struct core *c)
{
	bool quickly = c->shutdown >= SHUTDOWN_QUICK, any = false;

	for (struct app *a = c->apps; a; a = a->next) {
		if (a->wanted != APP_RUN || (!quickly && must_wait(a)))
			continue;
		rest(a);
		any = true;
	}
	return any;
}

/* After reloads of single apps, each may come after the other. shutdown_priority may also contradict `after`,
 * which wins. Returns true if all apps were waiting, and one has now been stopped. */
static bool
break_deadlock(struct core *c)
{
	struct app *waits = NULL;

	for (struct app *a = c->apps; a; a = a->next) {
		if (a->wanted != APP_RUN && app_lives(a))
			return false;
		if (a->wanted == APP_RUN && (!waits || order_is_needed(waits)))
			waits = a;
	}
	if (waits)
		rest(waits);
	return waits != NULL;
}

/* An app that has no process left makes room for the next in the same step. */
void
shutdown_in_order(struct core *c)
{
	if (c->shutdown == SHUTDOWN_NONE)
		return;
	pause_order_wait(c);
	while (rest_next(c) || break_deadlock(c))
		;
	resume_order_wait(c);
}

void
shutdown_advance(struct core *c)
{
	if (c->shutdown == SHUTDOWN_NONE || c->exited || c->pending_spawns > 0 ||
	    c->alive > c->written_off || releasecommand_any_runs(c))
		return;
	for (struct app *a = c->apps; a; a = a->next)
		request_settle_all(c, &a->going, &a->going_len, false, "");
	request_settle_all(c, &c->stopping, &c->stopping_len, c->written_off > 0,
	    c->written_off > 0 ? "some workers cannot be killed" : "stopped");
	if (c->unanswered)
		return; /* until there is memory for the answers */
	if (c->written_off > 0)
		c->exit_code = exit_system_error;
	c->exited = true;
	action_push(c, ACTION_EXIT)->exit.code = c->exit_code;
}

/* Returns true if every slot that was to run has come to its end, and counts how they ended. */
static bool
all_ended(const struct core *c, unsigned *ret_failed, unsigned *ret_exited)
{
	*ret_failed = *ret_exited = 0;
	for (const struct app *a = c->apps; a; a = a->next) {
		if (a->ops || a->rollout.state != ROLLOUT_NONE ||
		    (a->wanted == APP_RUN && schedule_is_set(a->generation)))
			return false;
		for (unsigned i = 0; a->wanted == APP_RUN && i < a->target_len; i++) {
			const struct slot *s = a->slots[i];

			if (s->state == SLOT_FAILED)
				++*ret_failed;
			else if (s->state != SLOT_EXITED)
				return false;
			else if (s->last_code != 0 && !s->excused)
				++*ret_failed;
			else
				++*ret_exited;
		}
	}
	return *ret_failed + *ret_exited > 0;
}

/* Returns true if all slots of some app gave up and no operation on that app is under way. */
static bool
any_app_failed(const struct core *c)
{
	for (const struct app *a = c->apps; a; a = a->next) {
		unsigned failed = 0;

		for (unsigned i = 0; i < a->target_len; i++)
			failed += a->slots[i]->state == SLOT_FAILED;
		if (a->wanted == APP_RUN && !a->ops && failed > 0 && failed == a->target_len &&
		    !app_is_migration(a))
			return true;
	}
	return false;
}

void
shutdown_check_exit_when(struct core *c)
{
	unsigned failed = 0, exited = 0;

	if (c->shutdown != SHUTDOWN_NONE)
		return;
	if (core_start_is_fatal(c)) {
		c->exit_code = 1;
		shutdown_begin(c, SHUTDOWN_NO_DELAY, NULL);
		return;
	}
	if (c->exit_when == EXIT_WHEN_ANY_FAILED) {
		if (!any_app_failed(c))
			return;
		failed = 1;
	} else if (c->exit_when == EXIT_WHEN_NEVER || !all_ended(c, &failed, &exited)) {
		return;
	}
	if (c->exit_when == EXIT_WHEN_ALL_FAILED && exited > 0)
		return;
	c->exit_code = failed > 0 ? 1 : 0;
	shutdown_begin(c, SHUTDOWN_NO_DELAY, NULL);
}
