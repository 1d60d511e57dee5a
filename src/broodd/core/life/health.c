/*
 * health: schedules health checks, and replaces a worker that fails too many in a row.
 */
#include "broodd/core/life/health.h"

#include <limits.h>

#include "broodd/core/deploy/proof.h"
#include "broodd/core/sockets/progress.h"
#include "broodd/core/life/worker.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"

#define REPEAT_MS    250 /* before a check that was moved is repeated */
#define TIMEOUTS_MAX 4 /* the longest that responses to other requests can stretch a check */

static const char *
check_name(const struct conf_app *conf)
{
	return conf->probe_path ? conf->probe_path : conf->probe_argv[0];
}

static void
start_check(struct worker *w, unsigned ahead)
{
	w->serving.is_checking = true;
	w->serving.check_since_us = w->app->core->now_us;
	w->serving.check_ahead = ahead;
	action_push_worker(w, ACTION_PROBE)->probe.kind = PROBE_HEALTH;
}

/* The new master has not sampled the queue yet. */
void
health_resume(struct worker *w)
{
	start_check(w, UINT_MAX);
}

/* The check may be waiting for the end of a long turn. But its handler may also hang, hence the limit. */
uint64_t
health_deadline_us(const struct worker *w)
{
	uint64_t timeout_us = w->generation->conf->probe_timeout_ms * 1000;
	uint64_t since_us = w->serving.check_since_us;
	uint64_t limit_us = since_us + TIMEOUTS_MAX * timeout_us;

	if (w->serving.responded_us > since_us)
		since_us = w->serving.responded_us;
	return since_us + timeout_us < limit_us ? since_us + timeout_us : limit_us;
}

/* Otherwise a worker that is always busy would never be checked. */
bool
health_holds_queue(const struct worker *w)
{
	return w->serving.is_checking && w->generation->conf->probe_path &&
	       pace_of(w) != PACE_HUNG && !progress_is_overdue(w, w->app->core->now_us);
}

/* The watchdog is already dealing with such a worker. */
static bool
is_silent(const struct worker *w)
{
	return w->state == WORKER_STALLED && w->serving.missed_ping;
}

void
health_on_due(struct worker *w)
{
	if (is_silent(w) || w->replace_cause != CAUSE_NONE || w->serving.is_checking ||
	    (w->state == WORKER_READY && w->probing))
		worker_arm_health(w);
	else
		start_check(w, worker_queue_len(w));
}

/* Clients behind the check do not count, or a check that hangs would never time out. */
void
health_on_sample(struct worker *w, const struct queue_sample *q)
{
	unsigned ahead = w->serving.check_ahead;

	if (q->accepted > 0 && ahead > 0)
		w->serving.check_since_us = w->app->core->now_us;
	ahead -= q->accepted < ahead ? q->accepted : ahead;
	w->serving.check_ahead = ahead < q->len ? ahead : q->len;
}

static void
count_failure(struct worker *w, const char *what)
{
	const struct conf_app *conf = w->generation->conf;
	char text[ACTION_TEXT_MAX];

	w->serving.probe_failures++;
	note_worker(w, NOTE_PROBE_FAILED, true, "health check %s failed (%u of %u): %s",
	    check_name(conf), w->serving.probe_failures, conf->probe_failures, what);
	text_format(text, "health check %s failed: %s", check_name(conf), what);
	if (proof_refute(w, text))
		return;
	if (w->serving.probe_failures < conf->probe_failures || w->replace_cause != CAUSE_NONE ||
	    w->slot->current != w || worker_runs_once(w))
		return;
	text_format(text, "health check %s failed %u times: %s", check_name(conf),
	    w->serving.probe_failures, what);
	worker_want_replacement(w, CAUSE_PROBE, text, 0);
}

/* Returns true if a check would have timed out by now, had it stayed in the worker's queue. */
static bool
has_outlasted_check(const struct worker *w)
{
	uint64_t timeout_us = w->generation->conf->probe_timeout_ms * 1000;

	return w->state == WORKER_STALLED &&
	       w->app->core->now_us >= w->serving.stalled_us + timeout_us;
}

void
health_on_result(struct worker *w, const struct event *ev)
{
	const char *what = ev->probed.what ? ev->probed.what : "";

	w->serving.is_checking = false;
	if (!worker_serves(w))
		return; /* the check ended just before the worker began to drain */
	if (ev->probed.unknown) {
		if (!w->serving.was_skipped)
			note_worker(w, NOTE_PROBE_FAILED, true, "health check skipped: %s", what);
		w->serving.was_skipped = true;
		w->serving.has_passed = false;
		worker_arm_health(w); /* the worker may yet open a port, or close it */
		return;
	}
	if (ev->probed.was_moved && !has_outlasted_check(w)) {
		timer_arm(
		    &w->app->core->timers, &w->probe, w->app->core->now_us + REPEAT_MS * 1000);
		return;
	}
	worker_arm_health(w);
	w->serving.has_passed = ev->probed.ok;
	if (ev->probed.ok || w->serving.is_attached)
		w->serving.probe_failures = 0;
	else if (!is_silent(w))
		count_failure(w, what);
}
