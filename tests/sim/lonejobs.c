/*
 * The rules: a lone job's successor starts when the old worker has exited, or ten seconds after that was told to
 * stop, and neither sooner nor much later. A lock of the old worker refuses no good release, and a broken release
 * does not keep the queue waiting for a long job.
 */
#include "lonejobs.h"

#include <signal.h>

#include "configs.h"
#include "programs.h"
#include "releases.h"
#include "step.h"
#include "takeover.h"
#include "timeline.h"

/* These are not the core's constants, so that the rules notice if one of those changes. */
constexpr uint64_t WAIT_US = 10 * SEC;
constexpr uint64_t SLACK_US = 1500 * MS; /* a blocked slot looks again every second */
constexpr uint64_t BOOT_US = 300 * MS;
constexpr unsigned LONG_JOB_S = 200; /* it needs a stop_timeout of five minutes */

enum handover { SIGNALS_FIRST, STRICT, WAS_STRICT, ONE_OFF, QUEUE_WORKER };

struct story {
	enum handover handover;
	unsigned finishes_s; /* the old worker exits this long after it was told to */
	bool has_lock; /* a second copy exits with 1 */
	bool locks_late; /* it does so only after its rollout, and with 0, as if it had finished */
	bool is_broken; /* the new release always does */
	bool has_outage; /* its worker crashes after a while, and the next start fails */
	bool is_refused;
};

static const struct story stories[] = {
    {.finishes_s = 1},
    {.finishes_s = 8, .has_lock = true},
    {.finishes_s = 25},
    {.finishes_s = LONG_JOB_S},
    {.finishes_s = 25, .has_lock = true},
    {.finishes_s = LONG_JOB_S, .has_lock = true, .is_refused = true},
    {.finishes_s = 25, .is_broken = true, .is_refused = true},
    {.finishes_s = LONG_JOB_S, .is_broken = true, .is_refused = true},
    {.finishes_s = LONG_JOB_S, .has_outage = true},
    {.finishes_s = 25, .has_lock = true, .locks_late = true},
    {STRICT, .finishes_s = 25},
    {WAS_STRICT, .finishes_s = 25},
    {ONE_OFF, .finishes_s = 25},
    {QUEUE_WORKER, .finishes_s = 25},
    {QUEUE_WORKER, .finishes_s = 25, .is_broken = true, .is_refused = true},
};

/* The old worker is process 0, and its first successor process 1. */
struct lone_run {
	const struct story *is;
	bool agrees; /* to drain, so that it needs no signal */
	bool has_shell; /* which dies of the signal at once, and leaves the program behind */
	bool fails_when_ready; /* instead of before */
	const struct launch *new;
	uint64_t told_at; /* 0 = it has not been told to stop */
};

static struct launch *
fill_job(struct sim *s, struct core_target *t, bool is_old)
{
	const struct story *is = s->lone->is;
	bool is_strict = is->handover == STRICT || (is->handover == WAS_STRICT && is_old);
	struct launch *l;
	struct conf_app *c;

	s->releases.code = is_old ? 1 : 3; /* choose_release() puts them in different directories */
	l = fill_server(s, t, 0);
	make_migration(s, t);
	l->temper = TEMPER_GOOD;
	l->intact = true;
	c = &l->conf;
	c->handover = is_strict ? HANDOVER_AFTER : HANDOVER_INFER;
	c->is_queue_worker = is->handover == QUEUE_WORKER;
	c->restart = is->handover == ONE_OFF ? RESTART_NEVER : RESTART_ALWAYS;
	if (is->locks_late)
		c->restart = RESTART_ON_FAILURE;
	c->autostart = c->listen_none = c->max_generations_unset = true;
	c->ready = READY_NOTIFY;
	c->drain = DRAIN_AUTO;
	c->drain_delay_ms = rnd(s, 2) * 4000;
	c->stop_timeout_ms = is->finishes_s == LONG_JOB_S ? 300000 : 30000;
	c->proof_ms = CONF_PROOF_MS;
	c->max_surge = 1;
	c->min_uptime_ms = c->watchdog_ms = c->probation_ms = 0;
	c->probe_path = nullptr;
	c->probe_argv = nullptr;
	t->canary = 0;
	return l;
}

/* --- what the program does ------------------------------------------------------------------- */

static void
plan_crash(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_EXITED, s->procs[i].worker);

	ev.exited.end.code = 1;
	plan(s, in_us, &ev, i);
}

void
lonejobs_plan_life(struct sim *s, int i)
{
	const struct lone_run *r = s->lone;
	struct proc *p = &s->procs[i];
	bool is_locked_out = r->is->has_lock && i > 0 && s->procs[0].alive;
	bool fails = is_locked_out || (r->is->is_broken && p->launch == r->new);

	p->speaks = r->agrees;
	if (is_locked_out && r->is->locks_late) {
		struct event end = event_of(EVENT_EXITED, p->worker);

		plan_ready(s, i, BOOT_US);
		plan(s, 3 * SEC, &end, i);
		return;
	}
	if ((fails && !r->fails_when_ready) || (r->is->has_outage && i == 2)) {
		plan_crash(s, i, BOOT_US);
		return;
	}
	plan_ready(s, i, BOOT_US);
	if (fails)
		plan_crash(s, i, 2 * BOOT_US);
	else if (r->is->has_outage && i == 1)
		plan_crash(s, i, 20 * SEC);
}

static void
begin_to_finish(struct sim *s, const struct action *a)
{
	struct lone_run *r = s->lone;
	struct event end = event_of(EVENT_EXITED, a->worker);

	r->told_at = s->now;
	if (a->kind == ACTION_DRAIN) {
		struct event agreed = event_of(EVENT_STOPPING, a->worker);

		plan(s, 0, &agreed, 0);
	} else if (r->has_shell) {
		end.exited.left = 1;
		plan(s, MS, &end, 0);
		end = event_of(EVENT_GONE, a->worker);
	}
	plan(s, r->is->finishes_s * SEC, &end, 0);
}

bool
lonejobs_perform(struct sim *s, const struct action *a)
{
	bool is_term = a->kind == ACTION_SIGNAL && a->signal.signal == SIGTERM;

	if (s->lone == nullptr || a->worker != s->procs[0].worker)
		return false;
	if (!is_term && a->kind != ACTION_DRAIN)
		return false;
	if (s->lone->told_at == 0)
		begin_to_finish(s, a);
	return true;
}

/* --- the rules ------------------------------------------------------------------------------- */

static void
judge_start(struct sim *s, const struct lone_run *r)
{
	uint64_t wait_us = r->is->finishes_s * SEC, born_at = s->procs[1].born_at;

	if (r->is->handover == QUEUE_WORKER) {
		if (r->told_at != 0 && (r->is->is_refused || r->told_at < born_at + BOOT_US))
			wrong(s, "a queue worker is stopped before a successor is ready");
		return;
	}
	if (r->is->handover == SIGNALS_FIRST && wait_us > WAIT_US)
		wait_us = WAIT_US;
	if (r->told_at == 0 || born_at < r->told_at + wait_us)
		wrong(s, "a lone job's successor starts before the old worker has had its time");
	else if (born_at > r->told_at + wait_us + SLACK_US)
		wrong(s, "a lone job's successor waits too long for the old worker");
}

static void
judge_outcome(struct sim *s, const struct lone_run *r)
{
	const struct app *a = s->core->apps;

	if ((a->generation->launch != r->new) != r->is->is_refused)
		wrong(s, r->is->is_refused ? "a lone job's release that cannot start is deployed"
		                           : "a lone job's good release is refused");
	else if (app_count_ready(a) != 1)
		wrong(s, "a lone job does not come back");
	else if (r->is->has_lock && s->procs_len > 4)
		wrong(s, "a lone job keeps starting although the old worker has its lock");
}

void
live_with_lone_job(struct sim *s, unsigned number)
{
	struct lone_run r = {.is = &stories[number % (sizeof(stories) / sizeof(*stories))]};
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	struct event reload = {.kind = EVENT_RELOAD, .app = s->names[0]};

	r.agrees = chance(s, 30);
	r.has_shell = chance(s, 30);
	r.fails_when_ready = chance(s, 50);
	s->lone = &r;
	s->calm = s->is_quiet = true;
	s->apps = 1;
	(void)fill_job(s, &first, true);
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + 20 * SEC);

	r.new = fill_job(s, &reload.target, false);
	reload.request = next_request(s);
	step(s, &reload);
	/* Neither the time of the signal nor a suspected lock may end with the master. */
	run_until(s, s->now + rnd(s, 25) * SEC + 50 * MS);
	if (chance(s, 50) && s->wrong == nullptr)
		succeed(s, number, false);
	run_until(s, s->now + 60 * SEC);
	if (!r.is->has_lock && app_count_ready(s->core->apps) == 0)
		wrong(s, "a queue waits for the old worker's long job");
	run_until(s, s->now + 300 * SEC);
	judge_start(s, &r);
	judge_outcome(s, &r);
	s->lone = nullptr;
}
