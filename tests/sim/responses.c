/*
 * Simulated HTTP responses. A healthy release fails one request in 200, and a broken one four in five.
 * In some runs, every canary and probation coincides with an outage that hits both versions.
 * Some releases leave every request unanswered at an unhandled rejection, and others only their first.
 */
#include "responses.h"

#include <string.h>

#include "broodd/core/deploy/errorrate.h"
#include "step.h"

#define REPORTS_MAX 40 /* per process, so that every run comes to an end */
#define PLENTY      100 /* responses that leave no doubt about a broken release */

static bool
is_broken(const struct launch *l)
{
	return l->index % 3 == 1;
}

static bool
serves_nobody(const struct launch *l)
{
	return l->index % 5 == 2;
}

/* Returns true if the report that is due says that the process is stuck. */
static bool
is_stuck(const struct proc *p)
{
	return serves_nobody(p->launch) || (p->launch->index % 5 == 3 && p->reports < 3);
}

void
plan_responses(struct sim *s, int i)
{
	struct event ev = event_of(EVENT_REQUESTS, s->procs[i].worker);

	ev.requests.has_errors = true;
	if (s->answers && s->procs[i].reports++ < REPORTS_MAX)
		plan(s, SEC, &ev, i);
}

static bool
is_on_trial(const struct app *a)
{
	const struct rollout *r = &a->rollout;

	if (r->state != ROLLOUT_FORWARD)
		return false;
	return r->to->canary > 0 || (r->to->conf->probation_ms > 0 && !a->ops->step.undoes);
}

static bool
gets_traffic(const struct sim *s, const struct worker *w)
{
	return w->state == WORKER_READY &&
	       (w->generation->conf->ready != READY_EXEC || s->now > w->ready_us + 3 * SEC);
}

static void
note_traffic(struct trial_watch *t, const struct worker *w, unsigned n, bool is_outage)
{
	const struct rollout *r = &w->app->rollout;
	struct exposure *e = w->generation == r->to ? &t->of_new : &t->of_old;

	t->from = r->from->launch;
	t->to = r->to->launch;
	if (w->generation != r->to && w->generation != r->from)
		return;
	e->all += n;
	e->in_outage += is_outage ? n : 0;
}

/* After a report: a release that has been obviously broken for long enough must be off trial. */
static void
check_verdict(struct sim *s, struct trial_watch *t, const struct app *a)
{
	if (s->has_outages || s->stood || !is_on_trial(a) || !t->to || !is_broken(t->to) ||
	    is_broken(t->from) || t->of_new.all < PLENTY || t->from->responses < PLENTY)
		return;
	if (t->obvious_at == 0)
		t->obvious_at = s->now;
	if (s->now >= t->obvious_at + ERRORRATE_CONFIRM_MS * MS)
		wrong(s, "a release stays on trial although most of its responses are 5xx");
}

void
report_responses(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];
	const struct worker *w = core_find_worker(s->core, p->worker);
	struct event ev = event_of(EVENT_REQUESTS, p->worker);
	struct trial_watch *t = &s->trials[app_index(s, p->app)];
	bool is_outage = s->has_outages && w && is_on_trial(w->app);
	unsigned n = w && gets_traffic(s, w) && !is_stuck(p) ? 20 + rnd_aside(s, 100) : 0;
	unsigned per_mille = is_broken(p->launch) ? 800 : is_outage ? 600 : 5;
	const struct app *a;

	for (unsigned k = 0; k < n; k++)
		p->responses.errors += rnd_aside(s, 1000) < per_mille;
	p->responses.all += n;
	p->launch->responses += n;
	if (w && is_on_trial(w->app))
		note_traffic(t, w, n, is_outage);
	ev.requests.n = p->responses.all;
	ev.requests.errors = p->responses.errors;
	ev.requests.has_errors = true;
	ev.requests.has_served = p->responses.all > p->responses.errors;
	ev.requests.is_stuck = is_stuck(p);
	step(s, &ev);
	if (n > 0 && !s->ended && (a = core_find_app(s->core, p->app)))
		check_verdict(s, t, a);
	plan_responses(s, i);
}

static bool
has_stuck_old_worker(const struct sim *s, const struct proc *new)
{
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (p->alive && p->launch != new->launch && strcmp(p->app, new->app) == 0 &&
		    is_stuck(p))
			return true;
	return false;
}

worker_id
find_needed_standby(const struct sim *s, const struct event *ev)
{
	if (!s->answers || s->stood || ev->kind != EVENT_TIME)
		return 0;
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++) {
		const struct worker *w = p->serves ? core_find_worker(s->core, p->worker) : NULL;

		/* plan_responses() counts a report before it is sent. */
		if (!w || p->reports < 2 || !serves_nobody(p->launch) ||
		    w->app->rollout.state != ROLLOUT_FORWARD ||
		    w->generation != w->app->rollout.to || has_stuck_old_worker(s, p))
			continue;
		for (const struct worker *old = w->slot->leaving; old; old = old->next_leaving)
			if (worker_stands_by(old))
				return old->id;
	}
	return 0;
}

void
check_standby(struct sim *s, worker_id worker)
{
	const struct worker *w = core_find_worker(s->core, worker);
	const struct worker *new = w ? w->slot->current : NULL;

	if (w && new != w && worker_serves(new) && !worker_stands_by(w) &&
	    !w->app->rollout.is_slowed)
		wrong(s, "an old worker stops standing by for one that serves nobody");
}

static void
judge_rejection(struct sim *s, const struct action *a)
{
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (strcmp(p->app, a->app) == 0 && serves_nobody(p->launch))
			return;
	wrong(s, "a rollout fails for a rejection, although its release serves");
}

static double
outage_share(const struct exposure *e)
{
	return e->all > 0 ? (double)e->in_outage / (double)e->all : 0;
}

/* A good release may be blamed only for an outage that the old workers did not see as much of. */
void
judge_responses(struct sim *s, const struct action *a)
{
	struct trial_watch *t;

	if (a->note.kind != NOTE_ROLLOUT_STARTED && a->note.kind != NOTE_ROLLOUT_FAILED)
		return;
	t = &s->trials[app_index(s, a->app)];
	if (a->note.kind == NOTE_ROLLOUT_STARTED)
		*t = (struct trial_watch){0};
	if (strstr(a->text, "unhandled rejection"))
		judge_rejection(s, a);
	if (!strstr(a->text, "5xx rate"))
		return;
	s->cov->rollouts_with_errors++;
	if (!t->to)
		wrong(s, "a rollout without a canary or a probation fails for its 5xx rate");
	else if (!(is_broken(t->to) && !is_broken(t->from)) &&
	         outage_share(&t->of_new) <= 1.3 * outage_share(&t->of_old))
		wrong(s, "a release fails for a 5xx rate that is no worse than the old one");
}
