/*
 * Replaces the simulated master with a new one, as an upgrade or crash recovery does.
 */
#include "takeover.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "broodd/core/snapshot.h"
#include "programs.h"
#include "step.h"
#include "timeline.h"

/* What the old master had under way for a worker ends with it. */
static void
forget_outcomes(struct sim *s)
{
	for (size_t i = 0; i < s->agenda_len; i++) {
		const struct event *ev = &s->agenda[i].ev;

		switch (ev->kind) {
		case EVENT_SPAWNED:
		case EVENT_SPAWN_FAILED:
		case EVENT_VERIFIED:
		case EVENT_COMMAND_ENDED:
		case EVENT_PROBED:
		case EVENT_BUSY:
		case EVENT_EMPTIED:
		case EVENT_QUIET:
		case EVENT_LOAD:
		case EVENT_MEMORY:
			s->agenda[i].ev = (struct event){.kind = EVENT_TIME};
			break;
		default:
			break;
		}
	}
}

static struct core_target
target_of(const struct generation *g)
{
	return (struct core_target){
	    .conf = g->conf,
	    .launch = g->launch,
	    .workers = g->workers,
	    .plan = g->plan,
	    .offered = g->offered,
	    .shared_workers = g->shared_workers,
	    .most_workers = g->most_workers,
	};
}

/* What the new core gets of an app. */
struct handover {
	struct inherited_app app;
	struct inherited_generation others[LAUNCHES_MAX];
	struct core_target targets[LAUNCHES_MAX];
	struct core_target own;
};

static void
add_generation(void *arg, const struct generation *g)
{
	struct handover *e = arg;
	size_t n = e->app.others_len;

	if (!e->own.conf)
		e->own = target_of(g);
	if (g->number == e->app.generation)
		return;
	for (size_t i = 0; i < n; i++)
		if (e->app.others[i].number == g->number)
			return;
	e->targets[n] = target_of(g);
	e->others[n] = (struct inherited_generation){g->number, g->released, &e->targets[n]};
	e->app.others_len++;
}

/* Describes the app for the new core, which gets its launches as well. */
static struct handover *
pass_on(struct sim *s, const struct app *a, bool killed, struct core_target *t)
{
	struct handover *e = calloc(1, sizeof(*e));

	if (inherited_describe(a, &e->app) != 0 || inherited_check(&e->app))
		wrong(s, "an app can't be described");
	e->app.others = e->others;
	if (killed)
		e->app.last_worker += PROCS_MAX; /* some may have come later */
	inherited_each_generation(a, add_generation, e);
	*t = e->own;
	t->inherited = &e->app;
	return e;
}

static void
keep_launch(struct sim *s, const struct core_target *t, bool released)
{
	struct launch *l = cookie(s, t->launch);

	l->live = true;
	l->released &= released;
	l->offered = t->offered;
	l->withdrawn &= !t->offered;
}

static void
keep_launches(struct sim *s, const struct handover *e, const struct core_target *t)
{
	keep_launch(s, t, e->app.released);
	for (size_t i = 0; i < e->app.others_len; i++)
		keep_launch(s, &e->targets[i], e->others[i].released);
}

static void
compare(struct sim *s, const struct inherited_app *x)
{
	const struct app *a = core_find_app(s->core, x->it.name);

	if (!a || a->wanted != x->it.wanted || a->target_len < x->it.target_len ||
	    a->alive != x->workers_len)
		wrong(s, "an app is not what it was under the master before");
	for (size_t i = 0; i < x->workers_len; i++) {
		const struct worker *w = core_find_worker(s->core, x->workers[i].it.id);

		if (!w || w->pid != x->workers[i].it.pid || w->cause != x->workers[i].it.cause)
			wrong(s, "a worker is not what it was under the master before");
	}
}

static const struct worker *
find_inherited(struct handover *const *apps, size_t len, worker_id worker)
{
	for (size_t i = 0; i < len; i++)
		/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): succeed() fills len entries */
		for (size_t k = 0; k < apps[i]->app.workers_len; k++)
			if (apps[i]->app.workers[k].it.id == worker)
				return &apps[i]->app.workers[k].it;
	return NULL;
}

/* The new master ends processes that it knows nothing of, and notices which of its workers ended before it
 * came. Nobody waits for answers of the old one. */
static void
clean_up(struct sim *s, struct handover *const *apps, size_t len)
{
	for (int i = 0; i < s->procs_len; i++) {
		struct proc *p = &s->procs[i];
		const struct worker *w = find_inherited(apps, len, p->worker);

		/* A master that found nobody counts its workers from 1 again. */
		if (!w || (w->pid > 0 && w->pid != p->pid)) {
			p->alive = false;
			continue;
		}
		if (!w->keeps_time)
			p->said_us = 0;
		p->asked &= w->asked;
		p->answered &= w->answered;
		p->listens &= w->listens;
		p->set_given &= w->has_epollset;
		p->set_joined &= p->set_given && w->state != WORKER_STARTING;
		p->set_cut &= w->cause != CAUSE_NONE;
		p->cut &= w->cause != CAUSE_NONE;
		if (p->deaf && !w->mute) {
			const struct event closed = event_of(EVENT_CHANNEL_CLOSED, p->worker);

			p->deaf = false;
			plan(s, 1 * MS, &closed, i);
		}
		if (!p->alive || p->ended) {
			p->alive = true;
			p->ended = false;
			for (size_t k = 0; k < s->agenda_len; k++)
				if (s->agenda[k].proc == i && s->agenda[k].ev.kind == EVENT_GONE)
					s->agenda[k].ev = (struct event){.kind = EVENT_TIME};
			plan_exit(s, i, 1 * MS, 0, SIGKILL);
		}
	}
	for (size_t i = 0; i < s->agenda_len; i++)
		if (s->agenda[i].ev.worker != 0 &&
		    !find_inherited(apps, len, s->agenda[i].ev.worker))
			s->agenda[i].ev = (struct event){.kind = EVENT_TIME};
	for (request_id r = 1; r <= s->asked; r++)
		s->answered[r] = true;
	memset(s->commands, 0, sizeof(s->commands));
	for (unsigned i = 0; i < APPS_MAX; i++)
		for (unsigned k = 0; k < 64; k++)
			s->runs[i][k] = (struct run_watch){.served = s->runs[i][k].served};
	memset(
	    s->time_run, 0, sizeof(s->time_run)); /* a run that it knows nothing of begins again */
	memset(s->quiet_since_rollout, 0, sizeof(s->quiet_since_rollout));
	memset(s->listened, 0, sizeof(s->listened));
	memset(s->rollout_before, 0, sizeof(s->rollout_before));
	memset(s->ready_before, 0, sizeof(s->ready_before));
	s->stood = true; /* for what was due meanwhile */
	forgive_all(s);
}

void
succeed(struct sim *s, uint64_t seed, bool killed)
{
	struct handover *apps[APPS_MAX];
	struct core_target targets[APPS_MAX];
	struct event ev = {.kind = EVENT_CONFIGURE};
	enum conf_exit_when exit_when = s->core->exit_when;
	bool calm = s->calm;

	if (!killed && core_why_busy(s->core))
		return;
	say(s, "the master is %s", killed ? "killed" : "upgraded");
	for (const struct app *a = s->core->apps; a; a = a->next) {
		apps[ev.configure.len] = pass_on(s, a, killed, &targets[ev.configure.len]);
		ev.configure.len++;
	}
	if (killed && chance(s, 50))
		run_until(s, s->now + rnd(s, 100) * MS);
	if (s->ended) {
		for (size_t i = 0; i < ev.configure.len; i++) {
			inherited_done(&apps[i]->app);
			free(apps[i]);
		}
		return;
	}
	core_free(s->core);
	for (unsigned i = 0; i < s->launches_len; i++)
		s->launches[i]->live = false;
	for (size_t i = 0; i < ev.configure.len; i++)
		keep_launches(s, apps[i], &targets[i]);
	forget_outcomes(s);
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].said_us != 0)
			s->procs[i].said_us = s->now;
	if (killed)
		clean_up(s, apps, ev.configure.len);
	s->core = core_new(seed);
	core_set_exit_when(s->core, exit_when);
	ev.configure.targets = targets;
	s->calm = true; /* it can't go on without memory */
	step(s, &ev);
	s->calm = calm;
	s->cov->successions++;
	for (size_t i = 0; i < ev.configure.len; i++) {
		if (!s->ended && !killed)
			compare(s, &apps[i]->app);
		inherited_done(&apps[i]->app);
		free(apps[i]);
	}
}
