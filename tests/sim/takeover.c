/*
 * Replaces the simulated master with a new one, as an upgrade or crash recovery does.
 */
#include "takeover.h"

#include <signal.h>
#include <string.h>

#include "programs.h"
#include "saved.h"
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
		case EVENT_WEIGHED:
		case EVENT_COMMAND_ENDED:
		case EVENT_PREPARED:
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
keep_launches(struct sim *s, const struct inherited_core *x)
{
	for (unsigned i = 0; i < s->launches_len; i++)
		s->launches[i]->live = false;
	for (const struct inherited_app *a = x->apps; a < x->apps + x->apps_len; a++)
		for (size_t i = 0; i < a->generations_len; i++)
			keep_launch(s, &a->generations[i].target, a->generations[i].it.released);
}

static const struct worker *
find_inherited(const struct inherited_core *x, worker_id worker)
{
	for (const struct inherited_app *a = x->apps; a < x->apps + x->apps_len; a++)
		for (size_t i = 0; i < a->workers_len; i++)
			if (a->workers[i].it.id == worker && a->workers[i].it.pid != 0)
				return &a->workers[i].it;
	return NULL;
}

/* The new master ends processes that it knows nothing of, and notices which of its workers ended before it
 * came. Nobody waits for answers of the old one. */
static void
clean_up(struct sim *s, const struct inherited_core *x)
{
	for (int i = 0; i < s->procs_len; i++) {
		struct proc *p = &s->procs[i];
		const struct worker *w = find_inherited(x, p->worker);

		/* A master that found nobody counts its workers from 1 again. */
		if (!w || (w->pid > 0 && w->pid != p->pid)) {
			p->alive = false;
			continue;
		}
		if (!w->keeps_time)
			p->said_us = 0;
		p->asked &= w->listen_call != CALL_NONE;
		p->answered &= w->listen_call == CALL_ANSWERED;
		p->listens &= w->shown.listens;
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
		if (s->agenda[i].ev.worker != 0 && !find_inherited(x, s->agenda[i].ev.worker))
			s->agenda[i].ev = (struct event){.kind = EVENT_TIME};
	for (request_id r = 1; r <= s->asked; r++)
		s->answered[r] = true;
	memset(s->commands, 0, sizeof(s->commands));
	memset(s->output, 0, sizeof(s->output)); /* the new master opens the logs again */
	for (unsigned i = 0; i < APPS_MAX; i++)
		for (unsigned k = 0; k < 64; k++)
			s->runs[i][k] = (struct run_watch){.served = s->runs[i][k].served};
	memset(
	    s->time_run, 0, sizeof(s->time_run)); /* a run that it knows nothing of begins again */
	memset(s->quiet_since_rollout, 0, sizeof(s->quiet_since_rollout));
	memset(s->listened, 0, sizeof(s->listened));
	memset(s->rollout_before, 0, sizeof(s->rollout_before));
	for (const struct inherited_app *a = x->apps; a < x->apps + x->apps_len; a++)
		s->rollout_before[app_index(s, a->it.name)] = a->it.rollout.state;
	memset(s->ready_before, 0, sizeof(s->ready_before));
	s->stood = true; /* for what was due meanwhile */
	forgive_all(s);
}

void
succeed(struct sim *s, uint64_t seed, bool killed)
{
	struct inherited_core x;
	struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.inherited = &x}};
	enum conf_exit_when exit_when = s->core->exit_when;
	bool calm = s->calm;

	if (!killed && core_why_busy(s->core))
		return;
	say(s, "the master is %s", killed ? "killed" : "upgraded");
	json_decref(save_core(s, s->core, &x));
	x.is_stale = killed;
	for (size_t i = 0; killed && i < x.apps_len; i++)
		x.apps[i].last_worker += PROCS_MAX; /* some may have come later */
	if (killed && chance(s, 50))
		run_until(s, s->now + rnd(s, 100) * MS);
	if (s->ended || s->wrong) {
		inherited_done(&x);
		return;
	}
	s->now += killed; /* the new master is never there at the same instant */
	core_free(s->core);
	keep_launches(s, &x);
	forget_outcomes(s);
	for (int i = 0; killed && i < s->procs_len; i++)
		if (s->procs[i].said_us != 0)
			s->procs[i].said_us = s->now;
	if (killed)
		clean_up(s, &x);
	s->core = core_new(seed);
	core_set_exit_when(s->core, exit_when);
	s->calm = true; /* it can't go on without memory */
	step(s, &ev);
	s->calm = calm;
	s->cov->successions++;
	inherited_done(&x);
}
