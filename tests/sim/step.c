/*
 * One step: gives the core an event, performs its actions, and checks the outcome.
 */
#include "step.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "lib/util/mem.h"
#include "actions.h"
#include "clients.h"
#include "deploys.h"
#include "gate.h"
#include "intent.h"
#include "machine.h"
#include "migrations.h"
#include "observer.h"
#include "outcomes.h"
#include "placeholders.h"
#include "ports.h"
#include "releases.h"
#include "responses.h"
#include "saved.h"
#include "state_rules.h"
#include "twin.h"

static bool
is_final(const struct event *ev, const struct conf_app *conf)
{
	return ev->exited.end.code == 42 || ev->exited.left_lives ||
	       conf->restart == RESTART_NEVER ||
	       (conf->restart == RESTART_ON_FAILURE && ev->exited.end.code == 0);
}

/* Before a worker dies that served, and a spare is there. */
static void
expect_taker(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	const struct slot *t = w ? w->slot : NULL;
	const struct worker *spare;

	if (!w || t->spare || t->current != w || w->ready_us == 0 || w->pid == 0 ||
	    w->app->wanted != APP_RUN || t->index >= w->app->target_len || t->drained ||
	    ev->exited.end.code == 127 || /* ready by a delay, but never executed */
	    (t->next && is_final(ev, w->generation->conf)) ||
	    backoff_is_over(&t->backoff, w->generation->conf, s->now)) /* crash_limit */
		return;
	if (s->now - w->spawned_us < w->generation->conf->start_period_ms * MS)
		return; /* start_retries decides */
	/* After an exit with 0, the slot moves on to the app's newest release. */
	if (ev->exited.end.code == 0 && (w->app->linked || w->generation != w->app->generation))
		return;
	for (unsigned i = 0; i < w->app->spares_len; i++) {
		spare = w->app->spares[i]->current;
		if (spare && spare->state == WORKER_PARKED && spare->generation == w->generation)
			s->taker = (struct worker_watch){w->app->name, t->index, t->seat,
			    w->generation->number, is_final(ev, spare->generation->conf), false};
	}
	for (w = t->leaving; w; w = w->next_leaving)
		s->taker.read |= w->seat == t->seat && w->state == WORKER_DRAINING;
}

/* A rollout that was waiting for the slot may stop the spare in the step in which it takes over. */
static const struct worker *
find_replaced_taker(const struct sim *s, const struct slot *t)
{
	for (const struct worker *w = t->leaving; w; w = w->next_leaving)
		if (w->promoted && w->ready_us == s->now)
			return w;
	return NULL;
}

static void
judge_taker(struct sim *s)
{
	const struct app *a = s->taker.app ? core_find_app(s->core, s->taker.app) : NULL;
	const struct worker *w;

	if (!a || s->taker.slot >= a->target_len)
		return; /* the same step removed the slot, to make room in a shortage */
	w = s->taker.slot < a->slots_len ? a->slots[s->taker.slot]->current : NULL;
	if (s->taker.final) {
		/* A run of a schedule may have waited for the end of the last one. */
		if (w && w->promoted && !is_asked_for(w->slot->reason))
			wrong(s, "a spare took the place of one that nobody shall follow");
		return;
	}
	if ((!w || !w->promoted) && s->taker.slot < a->slots_len)
		w = find_replaced_taker(s, a->slots[s->taker.slot]);
	if (!w || w->generation->number != s->taker.generation)
		wrong(s, "a spare was there, and did not take the place of one that died");
	else if (w->seat != s->taker.seat && !s->taker.read && !a->shares &&
	         !w->generation->moves_queues)
		/* Where neighbours share sockets, it joins one, and the master gives away what is left. */
		wrong(s, "a spare took over, but not what waits at the socket");
	s->cov->spares_took++;
	s->cov->spares_took_beside_next += w && w->slot->next;
}

/* Returns true if a rollout has told the worker to go: it may have waited for memory, and goes on. */
static bool
is_replaced(const struct sim *s, worker_id worker)
{
	const struct worker *w = core_find_worker(s->core, worker);

	return w && w->cause == CAUSE_RELOAD;
}

/* After a rollback that was refused, a slot goes back to the app's generation when its worker exits. */
static uint64_t
longest_delay_ms(const struct worker *w)
{
	uint64_t own_ms = w->generation->conf->restart_delay_ms;
	uint64_t next_ms = w->app->generation->conf->restart_delay_ms;

	return own_ms > next_ms ? own_ms : next_ms;
}

/* Before a step: a canary that is ill fails its rollout, and a worker that served is soon replaced. */
static struct outlook
look_ahead(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	struct outlook o = {0};

	for (int i = 0; i < s->procs_len; i++) {
		const struct worker *x =
		    s->procs[i].alive ? core_find_worker(s->core, s->procs[i].worker) : NULL;

		s->procs[i].stood_by = x && x->drain.delay == DELAY_STANDBY &&
		                       x->step == LEAVE_DELAY && !x->mute &&
		                       x->timer.due_us > s->now && x->generation == x->slot->before;
	}
	if (!w || w->slot->spare || w->slot->current != w || w->app->wanted != APP_RUN)
		return o;
	o = (struct outlook){.app = w->app, .slot = w->slot->index};
	if (ev->kind == EVENT_PROBED && ev->probed.kind == PROBE_HEALTH && !ev->probed.ok &&
	    !ev->probed.unknown && w->state == WORKER_READY &&
	    w->generation == w->app->rollout.to &&
	    (w->app->rollout.hold == HOLD_RUNS || w->app->rollout.hold == HOLD_PROOF) &&
	    w->app->rollout.state == ROLLOUT_FORWARD)
		o.refuted = w->generation;
	if (ev->kind == EVENT_EXITED && has_served(s, w) && w->app->accepted_us >= w->ready_us &&
	    !w->app->ops && !w->app->linked && !schedule_is_set(w->generation))
		o.restart_by = s->now + longest_delay_ms(w) * MS;
	return o;
}

/* The next rollout may replace it again in the same step. */
static bool
was_reinstated(const struct sim *s, const struct worker *w)
{
	for (const struct action *a = s->actions.items; a < s->actions.items + s->actions.len; a++)
		if (a->kind == ACTION_TRANSITION && a->transition.of_worker && a->worker == w->id &&
		    a->transition.to == WORKER_READY)
			return true;
	return false;
}

static void
judge_outlook(struct sim *s, const struct outlook *o)
{
	const struct slot *slot =
	    o->restart_by > 0 && o->slot < o->app->slots_len ? o->app->slots[o->slot] : NULL;

	if (o->refuted && o->app->rollout.state == ROLLOUT_FORWARD &&
	    o->app->rollout.to == o->refuted && !s->failed_now[app_index(s, o->app->name)])
		wrong(s, "a rollout continues after one of its first workers failed a probe");
	if (slot && slot->state == SLOT_BACKOFF && !slot->blocked &&
	    !strstr(slot->reason, "out of memory") && slot->timer.due_us > o->restart_by)
		wrong(s, "a slot that was serving clients waits long for its next worker");
	for (int i = 0; i < s->procs_len; i++) {
		const struct worker *w =
		    s->procs[i].stood_by ? core_find_worker(s->core, s->procs[i].worker) : NULL;

		/* One rollout may succeed, and the next one fail, in the same step. */
		if (w && w->generation == w->app->generation && w->cause == CAUSE_RELOAD &&
		    !w->app->ops && w->app->wanted == APP_RUN &&
		    s->failed_now[app_index(s, w->app->name)] &&
		    !schedule_is_set(
		        w->app->generation) && /* a reload to a job may follow at once */
		    w->slot->index < w->app->target_len &&
		    !was_reinstated(s, w))
			wrong(s,
			    "a rollout failed, and a worker on standby did not get its slot back");
	}
}

static unsigned long
fail_allocations(unsigned long first, unsigned long times)
{
	mem_fail_at(first, times);
	return first;
}

/* Returns which allocation of this step is the first to fail, or 0 if none does. */
static unsigned long
plan_shortage(struct sim *s, const struct event *ev)
{
	unsigned long first = 0;

	if (!s->calm && chance(s, s->short_of_memory ? 30 : 1))
		first = fail_allocations(1 + rnd(s, 4), 1 + rnd(s, 3));
	/* A reload that begins, and finds no memory for some of its workers. */
	if (s->rare && !s->calm && ev->kind == EVENT_RELOAD)
		first = fail_allocations(4 + rnd_aside(s, 6), 1 + rnd_aside(s, 2));
	if (s->rare && !s->calm && rnd_aside(s, 300) == 0)
		s->famine_to = s->now + rnd_aside(s, 5000) * MS;
	if (!s->calm && s->now < s->famine_to)
		first = fail_allocations(1, ULONG_MAX);
	return first;
}

/* The core has refused the event, so its launches are still the master's. */
static void
take_back(struct sim *s, const struct core_target *t)
{
	cookie(s, t->launch)->live = false;
	if (t->past && t->past->served.launch)
		cookie(s, t->past->served.launch)->live = false;
	if (t->past && t->past->previous.launch)
		cookie(s, t->past->previous.launch)->live = false;
}

void
step(struct sim *s, struct event *ev)
{
	struct outlook outlook = look_ahead(s, ev);
	worker_id standby = find_needed_standby(s, ev);
	unsigned long first_failure;
	int rc, tries = 0;

	if (s->stood_still)
		forgive_silence(s);
	s->stepped_at = s->now;
	if ((ev->kind == EVENT_ALIVE && ev->alive.unasked) || ev->kind == EVENT_INTERVAL)
		note_word(s, ev);

	say(s, "%s %s w%u r%u", event_kind_to_string(ev->kind), ev->app ? ev->app : "", ev->worker,
	    ev->request);
	s->taker.app = NULL;
	memset(s->left_now, 0, sizeof(s->left_now));
	s->event = ev->kind;
	if (ev->kind == EVENT_ASKED || ev->kind == EVENT_CHANNEL_CLOSED ||
	    (ev->kind == EVENT_LISTENS && !ev->listens.inherited))
		note_listen(s, ev);
	if (ev->kind == EVENT_EXITED) {
		note_death(s, ev);
		expect_taker(s, ev);
	}
	if (ev->kind == EVENT_EMPTIED || ev->kind == EVENT_QUIET || ev->kind == EVENT_STOPPING)
		note_watched(s, ev);
	placeholders_before_step(s, ev);
	note_jobs(s, ev);
	expect_release(s, ev);
	releases_before_step(s, ev);
	migrations_before_step(s, ev);
	outcomes_before_step(s, ev);
	ports_before_step(ev);
	s->actions.len = 0;
	direct_output(s, ev, true);
	first_failure = plan_shortage(s, ev);
	s->was_short = false;
	do {
		rc = core_step(s->core, s->now, ev, &s->actions);
		s->was_short |= first_failure > 0 && mem_calls() >= first_failure;
		mem_fail_at(0, 0);
	} while (rc == -ENOMEM && ev->request == 0 && tries++ < 3 && ev->kind != EVENT_CONFIGURE &&
	         !has_target(ev));
	twin_follow(s, ev, s->was_short);
	check_revisions(s);
	if (rc != 0 && has_target(ev))
		cookie(s, ev->target.launch)->live = false;
	if (rc != 0 && ev->kind == EVENT_CONFIGURE)
		for (size_t i = 0; i < ev->configure.len; i++)
			take_back(s, &ev->configure.targets[i]);
	if (rc != 0)
		direct_output(s, ev, false);
	if (rc != 0 && ev->request != 0)
		s->answered[ev->request % REQUESTS_MAX] = true; /* the caller was told */
	s->cov->steps++;
	deploy_note_event(s, ev);
	for (size_t i = 0; i < s->actions.len; i++) {
		forgive_started(s, &s->actions.items[i]);
		forget_runs(s, &s->actions.items[i]);
	}
	for (size_t i = 0; i < s->actions.len; i++) {
		struct action a = s->actions.items[i];

		if (s->stood_still && a.kind == ACTION_SIGNAL && !is_replaced(s, a.worker))
			wrong(s, "workers pay for a standstill of the master");
		deploy_note_action(s, &a);
		releases_note_action(s, &a);
		migrations_note_action(s, &a);
		outcomes_note_action(s, &a);
		placeholders_note_action(s, &a);
		perform_action(s, &a);
	}
	if (ev->kind == EVENT_ASKED)
		note_parked(s, ev->worker);
	if (!s->ended) {
		judge_release(s);
		judge_taker(s);
		judge_outlook(s, &outlook);
		check_standby(s, standby);
		check_world(s);
		check_silence(s);
		check_sleep(s, ev);
		check_ports(s);
		check_machine(s, ev);
		check_migrations(s);
		check_releases(s, ev);
		check_intent(s, ev);
		check_deploy(s);
	}
	if (ev->kind == EVENT_VERIFIED && !ev->verified.intact && !s->ended) {
		const struct app *a = core_find_app(s->core, ev->app);

		if (a && a->rollout.state == ROLLOUT_BACK)
			wrong(s, "a rollout goes back to files that were changed in place");
	}
}
