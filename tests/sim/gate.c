/*
 * Checks the gate and the choice of the release, from the simulator's own records.
 */
#include "gate.h"

#include <stdlib.h>

#include "broodd/core/life/ownport.h"
#include "broodd/core/slots/relink.h"
#include "broodd/core/sockets/pair.h"
#include "listeners.h"
#include "releases.h"
#include "step.h"

/* --- the gate -------------------------------------------------------------------------------- */

void
plan_loading(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];

	p->born_at = s->now;
	p->slowdown = rnd_aside(s, 4) == 0 ? 1 + rnd_aside(s, 4) : 1;
	p->load_us = rnd_aside(s, 4) == 0 ? rnd_aside(s, 3000) * MS * p->slowdown : 0;
}

void
on_sample(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a process is sampled that is not there");
	const struct worker *w = core_find_worker(s->core, a->worker);
	struct event ev = event_of(EVENT_SAMPLED, a->worker);
	uint64_t busy_us, used_us;

	if (!p || p->slowdown == 0)
		return;
	ev.sampled.is_active = s->now < p->born_at + p->load_us;
	busy_us = ev.sampled.is_active ? s->now - p->born_at : p->load_us;
	ev.sampled.run_us = busy_us / p->slowdown;
	ev.sampled.wait_us = busy_us - ev.sampled.run_us;
	ev.sampled.is_connected = a->worker % 3 != 0 && !p->launch->is_timed_job;
	ev.sampled.ignores_offer = w && w->startup.wait == WAIT_OFFER && p->listens &&
	                           p->launch->manner == MANNER_BINDS && a->worker % 2 == 0;
	ev.sampled.is_listening = w && ownport_is_possible(w) && a->worker % 4 != 0;
	/* The cap counts only the CPU time that the process has had, unless its priority is low. */
	used_us = p->launch->conf.nice > 0 ? busy_us : ev.sampled.run_us;
	if (ev.sampled.is_active && used_us + 10 * MS >= p->launch->conf.ready_timeout_ms * MS)
		p->launch->hit_cap = true;
	if (p->launch->temper == TEMPER_NEVER_READY)
		ev.sampled.eldest_child = (pid_t)(s->now / SEC);
	if (p->launch->script)
		listeners_fill_sample(s, p, &ev);
	plan(s, 0, &ev, (int)(p - s->procs));
}

void
judge_gate(struct sim *s, const struct action *a)
{
	const struct proc *p = proc_of(s, a, "a process is ready that is not there");
	const struct worker *w = core_find_worker(s->core, a->worker);
	const struct conf_app *conf = p ? &p->launch->conf : NULL;

	if (!p || !w || a->transition.ready_by != READY_BY_TIME || conf->ready != READY_AUTO ||
	    conf->ready_assumed || conf->schedule.text || w->startup.covered ||
	    s->now >= p->born_at + p->load_us)
		return;
	if (!p->launch->hit_cap)
		wrong(s, "a worker that is still loading counts as ready");
}

static bool
has_check(const struct worker *w)
{
	enum conf_ready ready = w->generation->conf->ready;

	return !w->generation->epollsets &&
	       (ready == READY_HTTP || ready == READY_NOTIFY || ready == READY_CHANNEL ||
	           ready == READY_FD || ready == READY_DELAY);
}

static void
check_uptime(struct sim *s, const struct app *a)
{
	for (unsigned i = 0; i < a->target_len && !a->steer_stale && !a->shares; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w && w->state == WORKER_STARTING && a->generation->plan.addressable &&
		    w->generation->conf->ready == READY_UPTIME &&
		    (a->steer.mode == STEER_HOLD || w->seat != w->slot->seat))
			wrong(s, "clients wait for a worker with ready = uptime");
	}
}

void
check_gate(struct sim *s, const struct app *a)
{
	check_uptime(s, a);
	for (unsigned i = 0; i < a->steer.len && !a->steer_stale && !a->shares; i++) {
		const struct steer_seat *seat = &a->steer.seats[i];
		const struct worker *w = a->slots[seat->slot]->current;

		if (w && w->ready_us == 0 && w->seat == seat->seat && !seat->held && has_check(w) &&
		    app_find_reader(a, seat->slot, seat->seat) == w)
			wrong(s, "clients are steered to a worker that is not ready");
	}
}

/* --- the release ----------------------------------------------------------------------------- */

/* Fills t with another release that has the configuration of g. Returns false if there are too many. */
static bool
fill_relinked(struct sim *s, struct core_target *t, const struct generation *g)
{
	struct launch *l = s->launches_len < LAUNCHES_MAX / 2 ? malloc(sizeof(*l)) : NULL;

	if (!l)
		return false;
	*l = *(const struct launch *)g->launch;
	l->index = s->launches_len;
	l->temper = rnd_aside(s, 3) == 0 ? TEMPER_CRASHES_AT_BOOT : TEMPER_GOOD;
	l->offered = g->offered;
	l->withdrawn = l->may_move = l->hit_cap = l->has_other_ports = false;
	l->ready_at = l->responses = 0;
	l->intent = INTENT_START;
	choose_code(s);
	l->release = choose_release(s, &l->conf);
	s->launches[s->launches_len++] = l;
	*t = (struct core_target){.conf = &l->conf,
	    .launch = l,
	    .release = l->release,
	    .workers = g->workers,
	    .plan = g->plan,
	    .offered = g->offered,
	    .shared_workers = g->shared_workers,
	    .most_workers = g->most_workers,
	    .moves_queues = g->moves_queues};
	return true;
}

void
move_link(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	struct event moved = {.kind = EVENT_RELINKED};

	if (ev->exited.end.code != 0 || !w || !relink_applies(w) || rnd_aside(s, 2) == 0)
		return;
	moved.app = s->names[app_index(s, w->app->name)];
	if (!fill_relinked(s, &moved.target, w->app->generation))
		return;
	step(s, &moved);
	if (((struct launch *)moved.target.launch)->live)
		s->release.linked = moved.target.launch;
}

static void
expect_after_exit(struct release_watch *r, const struct worker *w, const struct event *ev)
{
	if (w->slot->current != w || w->slot->spare || w->slot->next || w->app->ops ||
	    w->ready_us == 0 || ev->exited.left_lives || w->app->alarm.run_waits)
		return;
	r->app = w->app;
	r->slot = w->slot->index;
	if (ev->exited.end.code != 0)
		r->wanted = w->generation->launch;
	else if (w->generation->conf->restart == RESTART_ALWAYS && w->replace_cause == CAUSE_NONE &&
	         !w->generation->conf->no_restart_codes[0])
		r->wanted = r->linked;
}

void
expect_release(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	const struct app *a = ev->app ? core_find_app(s->core, ev->app) : NULL;
	struct release_watch *r = &s->release;

	if (ev->kind == EVENT_EXITED && w)
		expect_after_exit(r, w, ev);
	r->linked = NULL;
	if (!a || a->ops || a->wanted == APP_GO || s->core->shutdown != SHUTDOWN_NONE)
		return;
	r->app = a;
	if (ev->kind == EVENT_START && ev->target.conf && a->wanted == APP_REST)
		r->wanted = ev->target.launch;
	if (ev->kind == EVENT_QUEUES && app_is_asleep(a))
		r->wanted = a->slots[0]->generation->launch;
}

void
judge_release(struct sim *s)
{
	const struct release_watch r = s->release;

	s->release = (struct release_watch){0};
	for (const struct app *a = s->core->apps; a; a = a->next) {
		if (a == r.app && r.wanted && a->wanted == APP_RUN && r.slot < a->target_len &&
		    (r.wanted->live || s->event == EVENT_START) &&
		    a->slots[r.slot]->generation->launch != r.wanted)
			wrong(s, "a slot runs another release than its reason calls for");
	}
}
