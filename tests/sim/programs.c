/*
 * What simulated programs do on their own: boot, report, stall and crash.
 */
#include "programs.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "checks.h"
#include "listeners.h"
#include "lonejobs.h"
#include "sharedsocket.h"

void
plan_exit(struct sim *s, int i, uint64_t in_us, int code, int sig)
{
	struct event ev = event_of(EVENT_EXITED, s->procs[i].worker);

	ev.exited.end.code = sig ? -1 : code;
	ev.exited.end.signal = sig;
	ev.exited.end.core_dumped = sig && chance(s, 20);
	ev.exited.oom_kills = sig == SIGKILL && chance(s, 5) ? ++s->oom_kills : 0;
	ev.exited.oom_of_worker = rnd_aside(s, 2) == 0;
	ev.exited.oom_at_limit = rnd_aside(s, 2) == 0;
	ev.exited.left = chance(s, 12) ? 1 + rnd(s, 3) : 0;
	plan(s, in_us, &ev, i);
}

void
plan_ready(struct sim *s, int i, uint64_t in_us)
{
	static const enum ready_by by[] = {READY_BY_NOTIFY, READY_BY_CHANNEL, READY_BY_FD};
	struct event ev = event_of(EVENT_READY, s->procs[i].worker);

	if (s->procs[i].speaks) {
		struct event spoke = event_of(EVENT_SPOKE, s->procs[i].worker);

		plan(s, in_us > 5 ? in_us - 5 : 0, &spoke, i);
	}
	for (unsigned k = 0; k < 3; k++) {
		ev.ready.by = by[k];
		plan(s, in_us + k, &ev, i);
	}
}

static void
plan_ring(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_EPOLLSET, s->procs[i].worker);

	ev.epollset.neighbours = chance(s, 20) ? 3 : 0;
	plan(s, in_us, &ev, i);
}

/* Things that a worker may say or do at any time, rightly or not. */
static void
plan_noise(struct sim *s, int i)
{
	static const enum event_kind kinds[] = {EVENT_STOPPING, EVENT_REPLACE, EVENT_PROTOCOL_FAULT,
	    EVENT_CHANNEL_CLOSED, EVENT_EXTEND, EVENT_READY, EVENT_SPOKE, EVENT_EPOLLSET,
	    EVENT_ALIVE, EVENT_EMPTIED, EVENT_QUIET, EVENT_INTERVAL, EVENT_TRIGGER};
	struct event ev = event_of(kinds[rnd(s, 13)], s->procs[i].worker);

	if (s->is_quiet)
		return;
	if (ev.kind == EVENT_EXTEND)
		ev.extend.us = rnd(s, 3) * SEC;
	else if (ev.kind == EVENT_INTERVAL)
		ev.interval.us = rnd(s, 3000) * MS;
	else if (ev.kind == EVENT_READY)
		ev.ready.by = READY_BY_CHANNEL;
	else if (ev.kind == EVENT_REPLACE || ev.kind == EVENT_PROTOCOL_FAULT)
		ev.text.reason = "noise";
	if (ev.kind == EVENT_REPLACE && s->limits && ev.worker % 2 == 0)
		ev.kind = EVENT_KEEPER_LOST;
	plan(s, rnd(s, 8000) * MS, &ev, i);
}

static void
plan_requests(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_REQUESTS, s->procs[i].worker);

	for (unsigned k = 0; s->limits && k < 3; k++) {
		ev.requests.n = rnd(s, 1500);
		plan(s, in_us + rnd(s, 10000) * MS, &ev, i);
	}
}

static void
plan_oom_kills(struct sim *s, int i)
{
	struct event ev = event_of(EVENT_OOM_KILLS, s->procs[i].worker);

	s->procs[i].robbed = true;
	for (unsigned k = 0; k < 3; k++) {
		ev.oom_kills.n = 1 + rnd_aside(s, 3);
		plan(s, rnd_aside(s, 10000) * MS, &ev, i);
	}
}

/* So often that it is always in time, but when it stalls. */
static void
plan_words(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_ALIVE, s->procs[i].worker);
	uint64_t watchdog_us = s->procs[i].launch->conf.watchdog_ms * MS;

	if (watchdog_us < 500 * MS || !chance(s, 40))
		return;
	s->procs[i].word_us = watchdog_us / 100 * (40 + rnd(s, 60));
	ev.alive.unasked = true;
	plan(s, in_us, &ev, i);
}

/* One of Node's: whether it listens is for the master to say. Some never do. */
static void
plan_listen(struct sim *s, int i, uint64_t boot)
{
	struct event ev = event_of(EVENT_ASKED, s->procs[i].worker);

	if (chance(s, 95))
		plan(s, boot, &ev, i);
	if (chance(s, 20))
		plan(s, boot + rnd(s, 1000) * MS, &ev, i); /* another server */
	ev.kind = EVENT_CHANNEL_CLOSED;
	if (chance(s, 3))
		plan(s, boot + rnd(s, 5000) * MS, &ev, i);
	s->procs[i].late = chance(s, 70);
	if (!s->procs[i].late)
		plan_ready(s, i, boot > 50 * MS ? boot - 50 * MS : 0);
	plan_words(s, i, boot);
	if (chance(s, 10))
		plan_noise(s, i);
}

/* Some programs report a long stall themselves. The report of its end may be lost. */
static void
plan_blocked_reports(struct sim *s, int i)
{
	const struct proc *p = &s->procs[i];
	struct event ev = event_of(EVENT_BLOCKED, p->worker);

	if (rnd_aside(s, 2) == 0)
		return;
	ev.blocked.is_blocked = true;
	for (uint64_t at = p->stalls_from + SEC; at < p->stalls_to; at += SEC)
		plan(s, at - s->now, &ev, i);
	ev.blocked.is_blocked = false;
	if (rnd_aside(s, 4) != 0)
		plan(s, p->stalls_to - s->now, &ev, i);
}

/* As when each process holds connections to a database that allows few. */
static bool
is_over_limit(const struct sim *s, const struct proc *p)
{
	const struct app *a = core_find_app(s->core, p->app);
	unsigned n = 0;

	for (const struct proc *other = s->procs; other < s->procs + s->procs_len; other++)
		n += other->alive && other != p && strcmp(other->app, p->app) == 0;
	return a && n > a->target_len;
}

void
plan_life(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];
	struct event ev;
	uint64_t boot = (1 + rnd(s, 400)) * MS;

	if (s->lone) {
		lonejobs_plan_life(s, i);
		return;
	}
	if (p->launch->is_timed_job) {
		p->load_us = p->launch->loads_us;
		p->slowdown = 1;
		return;
	}
	if (p->launch->is_shared) {
		shared_plan_life(s, i);
		return;
	}
	if (p->launch->status != 0) {
		checks_plan_life(s, i);
		return;
	}
	if (p->launch->script) {
		listeners_plan_life(s, i);
		return;
	}
	p->speaks = chance(s, 50);
	if (!s->is_quiet && chance(s, 25)) {
		p->stalls_from = s->now + boot + rnd(s, 3000) * MS;
		p->stalls_to = p->stalls_from + (1 + rnd(s, chance(s, 70) ? 300 : 8000)) * MS;
		plan_blocked_reports(s, i);
	}
	p->unkillable = s->room == 0 && chance(s, 1) && chance(s, 30);
	if (p->launch->temper == TEMPER_ONE_BAD_SLOT && p->slot == p->launch->bad_slot) {
		plan_exit(s, i, rnd(s, 300) * MS, 1, 0);
		return;
	}
	if (p->launch->temper == TEMPER_LIMITED && is_over_limit(s, p)) {
		plan_exit(s, i, boot / 2, 1, 0);
		return;
	}
	if (p->launch->fails_late) {
		plan_exit(s, i, p->slot > 0 ? boot : boot + rnd(s, 700) * MS, 1, 0);
		if (p->slot > 0)
			return;
	}
	if (s->is_scripted && p->launch->temper == TEMPER_WORKS) {
		plan_exit(s, i, 10 * boot, s->faults[app_index(s, p->app)] != TEMPER_GOOD, 0);
		return;
	}
	switch (p->launch->temper) {
	case TEMPER_CRASHES_AT_BOOT:
		plan_exit(s, i, rnd(s, 300) * MS, 1, chance(s, 30) ? SIGSEGV : 0);
		return;
	case TEMPER_NOT_FOUND:
		ev = event_of(EVENT_EXEC_FAILED, p->worker);
		ev.exec_failed.error = ENOENT;
		ev.exec_failed.stage = "exec";
		ev.exec_failed.transient = rnd_aside(s, 5) == 0;
		plan(s, 200, &ev, i);
		plan_exit(s, i, 300, 127, 0);
		return;
	case TEMPER_DAEMON:
		ev = event_of(EVENT_EXITED, p->worker);
		ev.exited.left_lives = true;
		ev.exited.left = 1;
		plan(s, rnd(s, 100) * MS, &ev, i);
		return;
	case TEMPER_NEVER_READY:
		return;
	case TEMPER_FLAKY:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 3, chance(s, 50) ? SIGSEGV : 0);
		break;
	case TEMPER_QUITS:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 0, 0);
		break;
	case TEMPER_PERMANENT:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 42, 0);
		break;
	case TEMPER_WORKS:
		plan_exit(s, i, rnd(s, chance(s, 70) ? 900 : 9000) * MS,
		    !chance(s, 80) || (s->rare && rnd_aside(s, 3) == 0), 0);
		break;
	case TEMPER_GOOD:
	case TEMPER_STUBBORN:
	case TEMPER_ONE_BAD_SLOT:
	case TEMPER_LIMITED:
	case TEMPER_MAX:
		break;
	}
	if (p->launch->node) {
		plan_listen(s, i, boot);
		return;
	}
	if (p->launch->adhoc && p->launch->manner == MANNER_BINDS) {
		ev = event_of(EVENT_LISTENS, p->worker);
		ev.listens.address = p->launch->address;
		ev.listens.no_offer = s->rare && p->launch->offered && rnd_aside(s, 3) == 0;
		plan(s, boot, &ev, i);
	}
	if (p->launch->adhoc && p->launch->manner != MANNER_TAKES) {
		p->speaks = false;
		if (!p->launch->conf.schedule.text && chance(s, 10))
			plan_noise(s, i);
		return;
	}
	if (!p->speaks && rnd_aside(s, 100) < 30) {
		ev = event_of(EVENT_LISTENS, p->worker);
		ev.listens.inherited = true;
		plan(s, boot / 2, &ev, i);
	}
	if (p->speaks && chance(s, 60))
		plan_ring(s, i, chance(s, 85) ? boot / 2 : boot + rnd(s, 500) * MS);
	plan_ready(s, i, boot);
	if (p->speaks)
		plan_requests(s, i, boot);
	plan_words(s, i, boot - boot / 4);
	if (chance(s, 10))
		plan_noise(s, i);
	if (rnd_aside(s, 100) < 3)
		plan_oom_kills(s, i);
}
