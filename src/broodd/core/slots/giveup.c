/*
 * Collects the reasons to give up on a slot, and waives the guesses among them for an app that has served.
 */
#include "broodd/core/slots/giveup.h"

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/death.h"
#include "broodd/core/slots/down.h"
#include "broodd/core/ops/firststart.h"
#include "broodd/core/ops/migration.h"
#include "broodd/core/slots/outage.h"
#include "broodd/core/slots/restart.h"
#include "broodd/core/ops/retry.h"
#include "broodd/core/slots/slot.h"
#include "lib/util/units.h"

/* Returns true if the app has served, and nothing outside the master would restart it. */
static bool
is_exempt(const struct slot *s)
{
	const struct app *a = s->app;
	const struct core *c = a->core;

	return down_has_served(a) && c->exit_when == EXIT_WHEN_NEVER &&
	       !schedule_is_set(s->generation) && !migration_is_of(a, s->generation);
}

/* Returns true if this death alone is a reason to give up. A taken port is one only while someone is waiting
 * for the first start, and can resolve the conflict. */
static bool
looks_permanent(const struct slot *s, const struct death *d)
{
	const struct core *c = s->app->core;
	bool is_watched =
	    firststart_is_awaited(c) || (!firststart_is_over(c) && c->exit_when != EXIT_WHEN_NEVER);

	return d->generation == s->generation &&
	       (d->permanent || (d->port_taken && is_watched && !s->app->ever_ready));
}

static bool
forbids_restart(const struct conf_app *conf, const struct death *d)
{
	return d->end.daemonised || !restart_is_wanted(conf, d) ||
	       (d->end.code >= 0 && d->end.code <= 255 && conf->no_restart_codes[d->end.code]);
}

/* Returns true if a master with exit_when has seen enough of an app that has never been ready. All slots share
 * restart_limit then, and many slots use it up in a moment, so a database gets CORE_PATIENCE_MS to start. While
 * no other app has served, the window is ignored: the growing delays might never fit into it. */
static bool
spends_shared_limit(struct app *a, const struct conf_app *conf)
{
	const struct core *c = a->core;
	bool spent = !a->ever_ready && boot_budget_spend(&a->boot, conf, c->now_us);

	if (c->exit_when == EXIT_WHEN_NEVER ||
	    boot_budget_age_us(&a->boot, c->now_us) < CORE_PATIENCE_MS * UINT64_C(1000))
		return false;
	for (const struct app *other = c->apps; other; other = other->next)
		if (other->ever_ready)
			return spent;
	return spent || (!firststart_is_over(c) && conf->restart_limit > 0 &&
	                    a->boot.len >= conf->restart_limit);
}

/* Keeps the slot trying. */
static void
waive(struct slot *s, const struct death *d)
{
	if (!s->backoff.is_waived)
		outage_report(s->app, d->reason);
	s->backoff.is_waived = true;
	firststart_on_waived(s->app->core);
}

static void
give_up(struct slot *s, const char *reason)
{
	slot_set_state(s, SLOT_FAILED, reason);
	retry_on_gave_up(s);
	if (schedule_is_set(s->generation))
		note_slot(s, NOTE_SLOT_FAILED, true,
		    "gave up: %s; run `brood run-now %s` to retry before the next scheduled run",
		    reason, s->app->name);
	else
		note_slot(s, NOTE_SLOT_FAILED, true,
		    "gave up: %s; run `brood reload` or `brood start` to retry", reason);
}

/* Returns true if the slot is waiting for another attempt only because other apps keep the master alive. */
static bool
is_past_limit(const struct slot *s)
{
	return slot_is_waived(s) && !down_has_served(s->app);
}

/* Returns true if the app is a reason for the master to stay, apart from the slot `dying`. */
static bool
keeps_master_alive(const struct app *a, const struct slot *dying)
{
	if (a->release.of || (a->wanted == APP_RUN && schedule_is_set(a->generation)))
		return true;
	for (unsigned i = 0; a->wanted == APP_RUN && i < a->target_len; i++) {
		const struct slot *s = a->slots[i];
		bool has_ended = s->state == SLOT_EXITED &&
		                 (s->last_code != 0 || a->core->exit_when == EXIT_WHEN_ALL_EXITED);

		if (s != dying && s->state != SLOT_FAILED && s->state != SLOT_RESTING &&
		    !has_ended && !is_past_limit(s))
			return true;
	}
	return false;
}

/* Returns true if giving up on s could leave a foreground master running without one of its apps. */
static bool
would_leave_app_behind(const struct slot *s)
{
	const struct core *c = s->app->core;
	bool is_other_waiting = false;

	if (!firststart_is_in_foreground(c) || c->exit_when == EXIT_WHEN_ANY_FAILED)
		return false;
	for (const struct app *a = c->apps; a; a = a->next) {
		if (a == s->app)
			continue;
		if (keeps_master_alive(a, s))
			return true;
		for (unsigned i = 0; i < a->target_len; i++)
			is_other_waiting |= is_past_limit(a->slots[i]);
	}
	return is_other_waiting && keeps_master_alive(s->app, s);
}

/* All apps give up in the same step. Otherwise one could still come up, and keep the master alive alone. */
static void
give_up_past_limit(struct core *c)
{
	char text[ACTION_TEXT_MAX];

	for (struct app *a = c->apps; a; a = a->next) {
		for (unsigned i = 0; i < a->target_len; i++) {
			struct slot *s = a->slots[i];

			if (!is_past_limit(s) || s->next)
				continue;
			text_format(text, "%u failed starts" PHRASE_LAST "%s", s->backoff.boot_run,
			    s->reason + s->cause_at);
			slot_set_state(s, SLOT_RESTING, text); /* the only way to failed */
			give_up(s, text);
		}
	}
}

/* The slot has reached restart_limit. Returns true if it has to give up. */
static bool
enforce_limit(struct slot *s, const struct death *d)
{
	if (!s->generation->conf->restart_limit_unset)
		return true;
	if (would_leave_app_behind(s)) {
		waive(s, d);
		return false;
	}
	give_up_past_limit(s->app->core);
	return true;
}

/* Returns true, with the reason in text, if this death reaches crash_limit or restart_limit. */
static bool
reaches_limit(struct slot *s, const struct death *d, char text[ACTION_TEXT_MAX])
{
	const struct conf_app *conf = s->generation->conf;
	struct app *a = s->app;
	uint64_t now_us = a->core->now_us;
	bool is_shared_spent;
	char window[32];

	if (backoff_is_over(&s->backoff, conf, now_us)) {
		units_format_duration_ms(conf->crash_window_ms, window, sizeof(window));
		text_format(text, "%u crashes within %s (crash_limit)" PHRASE_LAST "%s",
		    conf->crash_limit, window, d->reason);
		return true;
	}
	if (schedule_is_set(s->generation)) {
		text_format(text, "%u attempts failed (restart_limit)" PHRASE_LAST "%s",
		    conf->restart_limit, d->reason);
		return conf->restart_limit > 0 && s->backoff.boot_run + 1 >= conf->restart_limit;
	}
	if (d->end.was_ready)
		return false;
	is_shared_spent = spends_shared_limit(a, conf);
	if (!backoff_is_last_start(&s->backoff, conf, now_us) ||
	    (conf->restart_limit_unset && a->ever_ready)) {
		text_format(text, "%llu failed starts within %us" PHRASE_LAST "%s",
		    (unsigned long long)s->restarts + 1,
		    (unsigned)((now_us - a->first_us + 999999) / 1000000), d->reason);
		return (is_shared_spent || (s->backoff.is_waived && !down_has_served(a))) &&
		       enforce_limit(s, d);
	}
	/* At boot, even a migration waits for its database. */
	if (conf->restart_limit_unset &&
	    (is_exempt(s) || (a->is_from_boot && s->generation->retries))) {
		waive(s, d);
		return false;
	}
	text_format(text, "%u failed starts within %us" PHRASE_LAST "%s", conf->restart_limit,
	    (unsigned)(conf->restart_window_ms / 1000), d->reason);
	return enforce_limit(s, d);
}

bool
giveup_judge(struct slot *s, const struct death *d)
{
	const struct conf_app *conf = s->generation->conf;
	bool is_permanent = looks_permanent(s, d);
	/* A typed first start that asks for more workers than can ever fit (shortage.c). */
	bool is_too_many = d->end.cause == CAUSE_SPAWN && !s->app->is_from_boot;
	char text[ACTION_TEXT_MAX];

	if (is_permanent && (is_too_many || forbids_restart(conf, d) || !is_exempt(s))) {
		give_up(s, d->reason);
		return true;
	}
	if (restart_is_wanted(conf, d) && reaches_limit(s, d, text)) {
		s->restarts++;
		give_up(s, text);
		return true;
	}
	if (d->ready_for_us >= CORE_STEADY_MS * UINT64_C(1000))
		s->backoff.is_waived = false;
	if (is_permanent)
		waive(s, d);
	return false;
}
