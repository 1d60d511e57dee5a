/*
 * Runs scheduled jobs, and restarts workers for `restart_at`.
 *
 * A run starts a worker in each of the app's slots. It is over when all of them have exited, and
 * none is waiting to be retried. Between runs, the slots have no workers. With overlap = allow, a
 * run that finds them busy uses extra slots, which are freed afterward.
 *
 * The core has no clock. EVENT_CLOCK gives it the time of day when core_next_alarm() is due, and
 * whenever the system clock is set. The event's boot_s distinguishes the two cases, because it
 * counts elapsed time, including suspension, and is not affected by setting the clock.
 */
#include "broodd/core/slots/schedule.h"

#include "lib/util/units.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/slots/app.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/death.h"
#include "broodd/core/deploy/deploy.h"
#include "broodd/core/life/leave.h"
#include "broodd/core/model/random.h"
#include "broodd/core/slots/slot.h"
#include "broodd/core/life/worker.h"

#define LATE_S      60 /* a run that is later than this counts as missed */
#define RUNS_MAX    64 /* concurrent runs, so that a job that hangs cannot fill the machine */
#define NEVER_S     (-1) /* alarm.due_s of a schedule that has no further time */
#define CORRECTED_S (3 * 3600) /* a jump this large means that the clock was wrong before */

/* Returns true if a restart has stopped the app, and either it or a later command will start it again. */
static bool
is_restarted(const struct app *a)
{
	const struct op *op = a->wanted == APP_REST ? a->ops : NULL;

	if (!op)
		return false;
	if (a->retry.generation)
		return true;
	if (op->kind == OP_RESTART)
		return op_is_running(op);
	return op->phase == PHASE_STOPPED || op->phase == PHASE_RESTARTING;
}

/* Returns the schedule that currently applies to the app, or NULL. */
static const struct cron *
cron_of(const struct app *a)
{
	const struct conf_app *conf = a->generation ? a->generation->conf : NULL;

	if (!conf || a->core->shutdown != SHUTDOWN_NONE || releasecommand_is_missing(a->generation))
		return NULL;
	/* Keep the schedule during a restart, so that a run that falls due meanwhile starts afterward. */
	if (a->wanted != APP_RUN && !(conf->schedule.text && is_restarted(a)))
		return NULL;
	if (conf->schedule.text)
		return &conf->schedule.cron;
	return conf->restart_at.text ? &conf->restart_at.cron : NULL;
}

static bool
is_known(const struct app *a, const struct cron *cron)
{
	return a->alarm.due_s != 0 && cron_is_equal(&a->alarm.cron, cron);
}

int64_t
core_next_alarm(const struct core *c)
{
	int64_t next_s = CORE_NO_ALARM;

	for (const struct app *a = c->apps; a; a = a->next) {
		const struct cron *cron = cron_of(a);

		if (cron && !is_known(a, cron))
			return 0;
		if (cron && a->alarm.due_s != NEVER_S && a->alarm.due_s < next_s)
			next_s = a->alarm.due_s;
	}
	return next_s;
}

/* --- runs ---------------------------------------------------------------------------------- */

static bool
is_busy(const struct slot *s)
{
	return slot_lives(s) || s->state == SLOT_BACKOFF;
}

bool
schedule_runs(const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (is_busy(a->slots[i]))
			return true;
	return false;
}

/* Returns the first of the slots i, i + target_len, i + 2 * target_len and so on that is not busy.
 * Returns NULL if there is none and none can be added. */
static struct slot *
find_free_slot(struct app *a, unsigned i)
{
	while (i < a->slots_len && is_busy(a->slots[i]))
		i += a->target_len;
	if (i >= RUNS_MAX * a->target_len || i >= CONF_WORKERS_MAX || app_reserve(a, i + 1) < 0 ||
	    !app_add_slots(a, i + 1, a->generation))
		return NULL;
	return a->slots[i];
}

void
schedule_run(struct app *a, const char *reason)
{
	for (unsigned i = 0; i < a->target_len; i++) {
		struct slot *s;

		if (a->slots[i]->drained)
			continue;
		s = find_free_slot(a, i);
		if (!s) {
			note_slot(a->slots[i], NOTE_RUN_SKIPPED, true,
			    "not run: too many earlier runs are still in progress; set timeout to "
			    "stop runs that hang");
			continue;
		}
		slot_set_generation(s, a->generation);
		slot_start(s, reason);
	}
}

static bool
may_run(const struct app *a)
{
	return (!a->ops || deploy_lets_job_run(a)) &&
	       (a->generation->conf->overlap == OVERLAP_ALLOW || !schedule_runs(a));
}

static void
begin_run(struct app *a)
{
	if (schedule_runs(a)) {
		switch (a->generation->conf->overlap) {
		case OVERLAP_SKIP:
			note_app(a, NOTE_RUN_SKIPPED, true,
			    "not run: the previous run is still in progress (overlap = skip)");
			return;
		case OVERLAP_REPLACE:
			for (unsigned i = 0; i < a->slots_len; i++)
				slot_rest(
				    a->slots[i], CAUSE_SCHEDULE, "the next run is due", false);
			break;
		case OVERLAP_QUEUE:
		case OVERLAP_ALLOW:
		case OVERLAP_MAX:
			break;
		}
	}
	a->alarm.run_waits = true;
}

/* --- the clock ----------------------------------------------------------------------------- */

static void
find_next(struct app *a, const struct cron *cron, const struct event *ev)
{
	uint64_t jitter_s = a->generation->conf->jitter_ms / 1000;

	a->alarm.cron = *cron;
	a->alarm.due_s = ev->clock.next(cron, ev->clock.wall_s);
	if (jitter_s > 0)
		a->alarm.due_s += (int64_t)(core_random(a->core) % (jitter_s + 1));
}

/* The clock has jumped by set_s. Returns true if the next run must be computed afresh. As in
 * cron(8), that is so after a jump of hours. After a smaller jump backward, it is so only for a
 * schedule that follows the clock, or is an interval. */
static bool
begins_anew(const struct cron *cron, int64_t set_s)
{
	return set_s >= CORRECTED_S || set_s <= -CORRECTED_S ||
	       (set_s <= -LATE_S && (cron->follows_clock || cron->every_s > 0));
}

/* Restarts the slots that have exited for good, or have given up. */
static void
restart_ended(struct app *a)
{
	for (unsigned i = 0; i < a->target_len; i++) {
		struct slot *s = a->slots[i];

		if (s->drained || (s->state != SLOT_EXITED && s->state != SLOT_FAILED))
			continue;
		boot_budget_clear(&a->boot);
		slot_set_generation(s, a->generation);
		slot_start(s, "restart_at");
	}
}

static void
look_at_clock(struct app *a, const struct cron *cron, int64_t set_s, const struct event *ev)
{
	const struct conf_app *conf = a->generation->conf;
	int64_t late_s = ev->clock.wall_s - a->alarm.due_s;
	char age[32];

	if (conf->schedule.text && conf->schedule.at_start) {
		a->alarm.run_waits |= !is_known(a, cron);
		a->alarm.cron = *cron;
		a->alarm.due_s = NEVER_S;
		return;
	}
	if (!is_known(a, cron) || begins_anew(cron, set_s)) {
		find_next(a, cron, ev);
		return;
	}
	if (late_s < 0)
		return;
	find_next(a, cron, ev);
	if (late_s > LATE_S && conf->missed == MISSED_SKIP) {
		units_format_age_ms((uint64_t)late_s * 1000, age, sizeof(age));
		note_app(a, NOTE_RUN_SKIPPED, true,
		    "missed its scheduled time by %s because the machine or the master was "
		    "suspended (missed = skip)",
		    age);
	} else if (conf->schedule.text) {
		begin_run(a);
	} else {
		a->alarm.restart_us = a->core->now_us;
		if (a->rollout.state == ROLLOUT_NONE)
			restart_ended(a);
	}
}

void
schedule_on_clock(struct core *c, const struct event *ev)
{
	int64_t ahead_s = ev->clock.wall_s - ev->clock.boot_s;
	int64_t set_s = c->knows_clock ? ahead_s - c->ahead_s : 0;

	c->knows_clock = true;
	c->ahead_s = ahead_s;
	for (struct app *a = c->apps; a; a = a->next) {
		const struct cron *cron = cron_of(a);

		if (cron)
			look_at_clock(a, cron, set_s, ev);
	}
}

void
schedule_on_rest(struct app *a)
{
	if (a->alarm.due_s == NEVER_S)
		a->alarm.due_s = 0;
}

/* --- `timeout` ----------------------------------------------------------------------------- */

static void
end_late(struct worker *w)
{
	char why[ACTION_TEXT_MAX], text[ACTION_TEXT_MAX], limit[32];
	struct death d;

	units_format_duration_ms(w->generation->conf->timeout_ms, limit, sizeof(limit));
	text_format(why, "it ran for longer than %s (timeout)", limit);
	text_format(text, "stopped: %s", why);
	d = death_of(w, CAUSE_SCHEDULE, text);
	if (w->probing)
		worker_probe(w, PROBE_NONE);
	w->overran = true;
	text_set(w->replace_reason, text);
	worker_leave(w, CAUSE_SCHEDULE, why, false);
	death_report(&d);
}

static uint64_t
end_of(const struct worker *w)
{
	uint64_t limit_us = w && w->pid != 0 ? w->generation->conf->timeout_ms * 1000 : 0;

	return limit_us > 0 ? w->start_us + limit_us : UINT64_MAX;
}

void
schedule_on_timeout(struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (end_of(a->slots[i]->current) <= a->core->now_us)
			end_late(a->slots[i]->current);
}

static void
watch_timeout(struct app *a)
{
	struct timer_heap *timers = &a->core->timers;
	uint64_t first_us = UINT64_MAX;

	for (unsigned i = 0; i < a->slots_len; i++)
		if (end_of(a->slots[i]->current) < first_us)
			first_us = end_of(a->slots[i]->current);
	if (first_us == UINT64_MAX)
		timer_drop(timers, &a->alarm.timer);
	else if (!timer_is_armed(&a->alarm.timer) || first_us != a->alarm.timer.due_us)
		timer_arm(timers, &a->alarm.timer, first_us);
}

/* --- `restart_at` -------------------------------------------------------------------------- */

/* Replaces the workers that were started before `restart_at` fell due, max_surge at a time. It
 * waits during a rollout, which replaces all of them anyway unless it fails. */
static void
advance_restart(struct app *a)
{
	unsigned most = a->generation->conf->max_surge, busy = 0;
	struct worker *old = NULL;

	if (a->alarm.restart_us == 0 || a->rollout.state != ROLLOUT_NONE)
		return;
	for (unsigned i = 0; i < a->target_len; i++) {
		const struct slot *s = a->slots[i];
		struct worker *w = s->current;

		if (s->next || s->state == SLOT_STARTING ||
		    (s->state == SLOT_BACKOFF && s->blocked) ||
		    (w && w->replace_cause != CAUSE_NONE))
			busy++;
		else if (!old && w && worker_serves(w) && w->spawned_us < a->alarm.restart_us)
			old = w;
	}
	if (!old && busy == 0)
		a->alarm.restart_us = 0;
	else if (old && busy < (most > 0 ? most : 1))
		worker_want_replacement(old, CAUSE_SCHEDULE, "restart_at", 0);
}

/* --- after each event ---------------------------------------------------------------------- */

void
schedule_advance(struct app *a)
{
	if (!cron_of(a)) {
		a->alarm.due_s = 0;
		a->alarm.restart_us = 0;
		a->alarm.run_waits = false;
	} else if (a->alarm.run_waits && may_run(a)) {
		a->alarm.run_waits = false;
		schedule_run(a, "scheduled run");
	}
	if (cron_of(a))
		advance_restart(a);
	watch_timeout(a);
}
