/*
 * stall: finds workers that serve but accept no connections, and asks for health probes. The accept
 * queue of a worker's own socket shows a stall (queues.c). On the shared epoll set it does not, because
 * a neighbour accepts in the worker's place. The watchdog pings workers that use their channel; a
 * worker that sends WATCHDOG=1 by itself is not pinged. The master tests a worker that does neither
 * with a connection after the worker has used much CPU time, so that idle workers cost nothing. New
 * connections are steered around a stalled worker, and its queue is redistributed to the others
 * where that is safe. The master tests the worker with connections until it accepts one. A worker
 * that stays stalled for the time of the key `watchdog` is aborted. A worker may also report that its
 * event loop is blocked. It is then stalled for as long as it keeps saying so.
 */
#include "broodd/core/life/stall.h"

#include "lib/util/units.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/leave.h"
#include "broodd/core/deploy/proof.h"
#include "broodd/core/life/worker.h"

#define NEVER           UINT64_MAX
#define INTERVAL_MAX_US (365ull * 24 * 3600 * 1000000)

/* Returns the time by which the worker has to say by itself that it is alive. */
static uint64_t
silent_from_us(const struct worker *w)
{
	bool is_due = w->keeps_time && w->interval_us > 0 && !w->serving.is_attached;

	return is_due ? w->alive_us + w->interval_us : NEVER;
}

static void
arm_check(struct worker *w, uint64_t due_us)
{
	struct core *c = w->app->core;

	if (silent_from_us(w) < due_us)
		due_us = silent_from_us(w);
	if (due_us == NEVER)
		timer_drop(&c->timers, &w->check);
	else
		timer_arm(&c->timers, &w->check, due_us < c->now_us ? c->now_us : due_us);
}

/* A worker that uses its channel gets two pings within the time of `watchdog`. */
static void
arm_ping(struct worker *w)
{
	uint64_t ms = w->generation->conf->watchdog_ms;
	bool asked = ms > 0 && w->speaks && silent_from_us(w) == NEVER;

	w->serving.ping_pending = false;
	arm_check(w, asked ? w->app->core->now_us + (ms / 2 + 1) * 1000 : NEVER);
}

/* Returns true if neither pings nor notifications can watch the worker, but its use of CPU time can. */
static bool
is_watched_by_cpu(const struct worker *w)
{
	const struct generation *g = w->generation;

	return g->conf->watchdog_ms > 0 && g->plan.addressable && !w->speaks && !w->has_epollset &&
	       silent_from_us(w) == NEVER &&
	       (w->shown.takes || w->shown.listens || g->conf->listen_len > 0);
}

static void
watch_cpu(struct worker *w)
{
	w->serving.cpu_probe_pending = false;
	if (is_watched_by_cpu(w))
		action_push_worker(w, ACTION_BUSY)->busy.ms =
		    w->generation->conf->watchdog_ms / 2 + 1;
}

void
stall_on_busy(struct worker *w)
{
	if (w->state != WORKER_READY || !is_watched_by_cpu(w))
		return;
	if (w->probing) {
		watch_cpu(w);
		return;
	}
	w->serving.cpu_probe_pending = true;
	worker_probe(w, PROBE_ACCEPT);
	arm_check(w, w->app->core->now_us + CORE_STALL_LONG_MS * 1000);
}

/* Returns the name of the app's health probe for messages, which is its path or its program; NULL if there
 * is none. */
static const char *
probe_name(const struct conf_app *conf)
{
	return conf->probe_path ? conf->probe_path : conf->probe_argv ? conf->probe_argv[0] : NULL;
}

static void
arm_probe(struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	struct core *c = w->app->core;

	if (probe_name(conf))
		timer_arm(&c->timers, &w->probe, c->now_us + conf->probe_interval_ms * 1000);
}

void
stall_begin(struct worker *w)
{
	w->serving.queue_since_us = w->serving.stalled_us = w->serving.blocked_us = 0;
	w->serving.queue_len = 0;
	arm_ping(w);
	arm_probe(w);
	watch_cpu(w);
}

void
stall_resume(struct worker *w)
{
	if (!w->serving.cpu_probe_pending)
		watch_cpu(w);
}

void
stall_end(struct worker *w)
{
	struct core *c = w->app->core;

	timer_drop(&c->timers, &w->check);
	timer_drop(&c->timers, &w->probe);
	w->serving.stalled_us = w->serving.blocked_us = 0;
	if (w->probing)
		worker_probe(w, PROBE_NONE);
}

/* --- stalled and back ---------------------------------------------------------------------- */

/* A program that serves one request after the other stalls for some milliseconds many times a second.
 * The core counts these stalls, and the log names only those that last for CORE_STALL_LONG_MS. */
static void
tell_stalled(struct worker *w, const char *reason)
{
	struct slot *s = w->slot;

	w->serving.stall_logged = true;
	if (s->stalls_untold > 0)
		note_worker(w, NOTE_STALLED, true, "%s (after %llu shorter stalls)", reason,
		    (unsigned long long)s->stalls_untold);
	else
		note_worker(w, NOTE_STALLED, true, "%s", reason);
	s->stalls_untold = 0;
}

/* Returns how long a stall may last before the watchdog aborts the worker; 0: for ever. */
static uint64_t
patience_ms(const struct worker *w)
{
	uint64_t ms = w->serving.is_attached ? 0 : w->generation->conf->watchdog_ms;

	return w->serving.missed_ping ? ms - ms / 2 : ms;
}

/* The process that reported the block may be gone while its wrapper keeps running, so a report expires. */
static uint64_t
block_expires_us(const struct worker *w)
{
	return w->serving.blocked_us ? w->serving.blocked_us + CORE_BLOCKED_LEASE_MS * 1000 : NEVER;
}

static void
arm_patience(struct worker *w)
{
	uint64_t ms = patience_ms(w), due_us;

	if (!w->serving.stall_logged && (ms == 0 || ms > CORE_STALL_LONG_MS))
		ms = CORE_STALL_LONG_MS;
	due_us = ms > 0 ? w->serving.stalled_us + ms * 1000 : NEVER;
	arm_check(w, due_us < block_expires_us(w) ? due_us : block_expires_us(w));
}

void
stall_mark(struct worker *w, bool silent, const char *reason)
{
	struct core *c = w->app->core;

	/* A worker that answers no ping has been silent for long already. */
	w->serving.stall_logged = silent;
	if (!worker_set_state(w, WORKER_STALLED, reason))
		return;
	if (w->serving.stall_logged)
		tell_stalled(w, reason);
	w->slot->stalls++;
	w->serving.missed_ping = silent;
	w->serving.stalled_us = c->now_us;
	if (!silent) {
		worker_probe(w, PROBE_ACCEPT);
		if (!timer_is_armed(&w->probe))
			arm_probe(w); /* that canceled a health check */
	}
	arm_patience(w);
}

void
stall_recover(struct worker *w, const char *how)
{
	struct core *c = w->app->core;
	char age[32], text[ACTION_TEXT_MAX];

	units_format_age_ms((c->now_us - w->serving.stalled_us) / 1000, age, sizeof(age));
	text_format(text, "%s after %s", how, age);
	if (!worker_set_state(w, WORKER_READY, text))
		return;
	if (w->serving.stall_logged)
		note_worker(w, NOTE_RECOVERED, false, "%s", text);
	else
		w->slot->stalls_untold++;
	w->serving.stall_logged = false;
	if (w->probing)
		worker_probe(w, PROBE_NONE);
	w->serving.stalled_us = w->serving.blocked_us = w->serving.queue_since_us = 0;
	w->serving.queue_len = 0;
	arm_ping(w);
	watch_cpu(w);
	if (!timer_is_armed(&w->probe))
		arm_probe(w);
}

/* The watchdog counts from now, since the report may have waited in the socket for a long time. */
static void
begin_block(struct worker *w)
{
	static const char reason[] = "event loop blocked";

	/* A neighbor may accept the test connection, so that would prove nothing. */
	if (w->probing && (w->state == WORKER_STALLED || w->serving.cpu_probe_pending))
		worker_probe(w, PROBE_NONE);
	if (!w->probing && !timer_is_armed(&w->probe))
		arm_probe(w);
	w->serving.cpu_probe_pending = false;
	if (w->state == WORKER_READY)
		stall_mark(w, true, reason);
	else if (!w->serving.stall_logged)
		tell_stalled(w, reason);
	text_set(w->reason, reason);
	w->serving.missed_ping = false;
}

void
stall_on_blocked(struct worker *w, bool is_blocked)
{
	if (!worker_serves(w))
		return;
	if (!is_blocked) {
		if (w->serving.blocked_us != 0)
			stall_recover(w, "event loop running again; back in service");
		return;
	}
	if (w->serving.blocked_us == 0)
		begin_block(w);
	w->serving.blocked_us = w->app->core->now_us;
	arm_patience(w);
}

/* --- watchdog ------------------------------------------------------------------------------ */

void
stall_on_alive(struct worker *w, bool unasked)
{
	if (unasked) {
		w->keeps_time = true;
		w->alive_us = w->app->core->now_us;
	}
	if (w->state == WORKER_STALLED && w->serving.missed_ping)
		stall_recover(w, "responding again");
	else if (w->state == WORKER_STALLED)
		arm_patience(w);
	else if (w->state == WORKER_READY && silent_from_us(w) != NEVER)
		arm_ping(w);
	else if (w->state == WORKER_READY)
		w->serving.ping_pending = false;
}

void
stall_on_interval(struct worker *w, uint64_t us)
{
	w->interval_us = us < INTERVAL_MAX_US ? us : INTERVAL_MAX_US;
	w->keeps_time = true;
	w->alive_us = w->app->core->now_us;
	if (w->state == WORKER_READY)
		arm_ping(w);
	else if (w->state == WORKER_STALLED)
		arm_patience(w);
}

void
stall_on_attached(struct worker *w, bool is_attached)
{
	w->serving.is_attached = is_attached;
	w->serving.probe_failures = 0;
	w->alive_us = w->app->core->now_us;
	if (w->state == WORKER_READY && !w->serving.cpu_probe_pending) {
		arm_ping(w);
	} else if (w->state == WORKER_STALLED) {
		w->serving.stalled_us = w->app->core->now_us;
		arm_patience(w);
	}
}

/* Aborts a worker that serves. It passes through the state stalled, so that the log and the history tell why. */
static void
give_up(struct worker *w, const char *reason)
{
	char text[ACTION_TEXT_MAX];

	text_set(text, reason);
	if (w->state == WORKER_READY)
		stall_mark(w, true, text);
	worker_abort(w, CAUSE_WATCHDOG, text, true);
}

void
stall_on_trigger(struct worker *w, const char *reason)
{
	give_up(w, reason);
}

/* The timers have been moved already. These are the times from which later deadlines count; 0 stands for none. */
void
stall_forgive(struct core *c, uint64_t gap_us)
{
	for (struct worker *w = c->workers; w; w = w->by_id.next) {
		w->alive_us += gap_us;
		w->start_us += gap_us;
		w->drain.started_us += w->drain.started_us ? gap_us : 0;
		w->serving.stalled_us += w->serving.stalled_us ? gap_us : 0;
		w->serving.blocked_us += w->serving.blocked_us ? gap_us : 0;
		w->serving.queue_since_us += w->serving.queue_since_us ? gap_us : 0;
	}
}

static bool
is_out_of_patience(const struct worker *w)
{
	uint64_t ms = patience_ms(w);

	return ms > 0 && w->app->core->now_us >= w->serving.stalled_us + ms * 1000;
}

void
stall_on_check(struct worker *w)
{
	uint64_t watchdog_ms = w->generation->conf->watchdog_ms;
	char limit[32], text[ACTION_TEXT_MAX];

	if (w->state == WORKER_STARTING) {
		worker_probe(w, PROBE_ACCEPT);
	} else if (w->app->core->now_us >= silent_from_us(w)) {
		units_format_age_ms(w->interval_us / 1000, limit, sizeof(limit));
		text_format(text, "has not sent WATCHDOG=1 for %s (watchdog)", limit);
		give_up(w, text);
	} else if (w->state == WORKER_READY && w->serving.cpu_probe_pending) {
		w->serving.cpu_probe_pending = false;
		stall_mark(w, false, "is using the CPU and has not accepted a connection for 1s");
	} else if (w->state == WORKER_READY && !w->serving.ping_pending) {
		arm_ping(w);
		w->serving.ping_pending = true;
		action_push_worker(w, ACTION_PING);
	} else if (w->state == WORKER_READY) {
		units_format_age_ms(watchdog_ms / 2, limit, sizeof(limit));
		text_format(text, "has not answered a ping for %s", limit);
		stall_mark(w, true, text);
	} else if (w->app->core->now_us >= block_expires_us(w)) {
		stall_recover(w, "no longer reports a blocked event loop");
	} else if (w->state == WORKER_STALLED && !is_out_of_patience(w)) {
		tell_stalled(w, w->reason);
		arm_patience(w);
	} else if (w->state == WORKER_STALLED) {
		units_format_age_ms(watchdog_ms, limit, sizeof(limit));
		text_format(text, "%s for %s (watchdog)",
		    w->serving.blocked_us != 0 ? "event loop blocked"
		    : w->serving.missed_ping   ? "did not answer pings"
		                               : "did not accept connections",
		    limit);
		give_up(w, text);
	}
}

/* --- probes -------------------------------------------------------------------------------- */

/* Returns true if the master is waiting for a stalled worker to accept its test connection. */
static bool
awaits_accept(const struct worker *w)
{
	return w->state == WORKER_STALLED && !w->serving.missed_ping && w->serving.blocked_us == 0;
}

/*
 * A stalled worker's queue may be moved to other workers, which fails an HTTP check at once. So checks
 * resume only when the stall has outlasted probe_timeout, when that check would have timed out anyway.
 */
static bool
may_check_health(const struct worker *w)
{
	uint64_t timeout_us = w->generation->conf->probe_timeout_ms * 1000;

	if (awaits_accept(w))
		return w->app->core->now_us >= w->serving.stalled_us + timeout_us;
	return (w->state == WORKER_READY || w->serving.blocked_us != 0) && !w->probing;
}

void
stall_on_probe_due(struct worker *w)
{
	if (may_check_health(w) && w->replace_cause == CAUSE_NONE)
		worker_probe(w, PROBE_HEALTH);
	else
		arm_probe(w);
}

static void
on_health(struct worker *w, const struct event *ev)
{
	const struct conf_app *conf = w->generation->conf;
	const char *what = ev->probed.what ? ev->probed.what : "";
	char text[ACTION_TEXT_MAX];

	if (ev->probed.unknown) {
		note_worker(w, NOTE_PROBE_FAILED, true, "health check skipped: %s", what);
		return;
	}
	arm_probe(w);
	if (ev->probed.ok || w->serving.is_attached) {
		w->serving.probe_failures = 0;
		return;
	}
	w->serving.probe_failures++;
	note_worker(w, NOTE_PROBE_FAILED, true, "health check %s failed (%u of %u): %s",
	    probe_name(conf), w->serving.probe_failures, conf->probe_failures, what);
	text_format(text, "health check %s failed: %s", probe_name(conf), what);
	if (proof_refute(w, text))
		return;
	if (w->serving.probe_failures < conf->probe_failures || w->replace_cause != CAUSE_NONE ||
	    w->slot->current != w)
		return;
	if (worker_runs_once(w))
		return;
	text_format(text, "health check %s failed %u times: %s", probe_name(conf),
	    w->serving.probe_failures, what);
	worker_want_replacement(w, CAUSE_PROBE, text, 0);
}

void
stall_on_probed(struct worker *w, const struct event *ev)
{
	if (!worker_serves(w))
		return; /* the probe ended just before the worker was told to leave */
	if (ev->probed.kind == PROBE_HEALTH &&
	    (w->state == WORKER_READY || !w->serving.missed_ping)) {
		on_health(w, ev);
		if (awaits_accept(w))
			worker_probe(w, PROBE_ACCEPT);
		return;
	}
	if (w->serving.cpu_probe_pending) {
		arm_ping(w);
		if (ev->probed.unknown)
			w->serving.cpu_probe_pending = false;
		else
			watch_cpu(w);
	}
	if (ev->probed.kind != PROBE_ACCEPT || !awaits_accept(w))
		return;
	if (ev->probed.ok)
		stall_recover(w, "accepting connections again");
	else if (ev->probed.unknown) /* nothing else would end the stall */
		stall_recover(w, "cannot be probed; sending it connections again");
}
