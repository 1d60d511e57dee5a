/*
 * Rules about what must happen eventually: operations finish, shortages end, the master stops.
 */
#include "liveness.h"

#include <string.h>

#include "broodd/core/deploy/deployorder.h"
#include "configs.h"
#include "migrations.h"
#include "step.h"
#include "timeline.h"

/* Asks for one worker of the app. Returns the request, or 0 if there was nothing to ask. */
static request_id
ask_for_one(struct sim *s, int i, enum event_kind kind)
{
	struct event ev = {.kind = kind, .app = s->names[i]};
	const struct app *a = core_find_app(s->core, ev.app);

	if (!a || a->wanted == APP_GO || (a->wanted == APP_REST && !a->ops) || s->ended || s->wrong)
		return 0;
	disturb(s, i);
	if (kind == EVENT_SCALE) {
		ev.scale.workers = 1;
	} else {
		if (!fill_target(s, &ev.target, ev.app))
			return 0;
		ev.target.workers = 1;
		ev.target.shared_workers = 0;
	}
	ev.request = next_request(s);
	step(s, &ev);
	return ev.request;
}

static bool
waits_for_room(const struct app *a)
{
	for (unsigned i = 0; a && i < a->slots_len; i++)
		if (a->slots[i]->current && a->slots[i]->current->spawn.failures > 0)
			return true;
	return false;
}

/* Asks for one worker of each app. Returns false if an app still waits for room when all timeouts are
 * over. */
static bool
is_way_out(struct sim *s, enum event_kind kind)
{
	const uint64_t bound =
	    300 * SEC; /* what was asked for before fails or ends by its timeouts */
	request_id asked[APPS_MAX] = {0};

	for (unsigned i = 0; i < s->apps; i++)
		asked[i] = ask_for_one(s, (int)i, kind);
	run_until(s, s->now + bound);
	for (unsigned i = 0; i < s->apps && !s->ended; i++)
		if (asked[i] != 0 && !s->answered[asked[i]] &&
		    waits_for_room(core_find_app(s->core, s->names[i])))
			return false;
	return true;
}

void
find_way_out(struct sim *s)
{
	enum event_kind kind = chance(s, 50) ? EVENT_SCALE : EVENT_RELOAD;

	s->calm = true;
	forgive_all(s);
	for (int i = 0; i < 3 && !s->ended; i++)
		if (is_way_out(s, kind))
			return;
	if (!s->ended)
		wrong(s, "fewer workers were asked for in a shortage, and it never ended");
}

/* A migration has no timeout, and a saved instance retries one that has failed. */
static bool
is_migrating(const struct sim *s, const struct app *a)
{
	const struct launch *l = a->generation ? a->generation->launch : NULL;

	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (strcmp(p->app, a->name) == 0 && may_be_migration(s, p))
			return true;
	return l && l->retries && l->conf.release && !l->released;
}

/* Returns true if the first operation of the app may take for ever: a slot of it, or the app that it comes after,
 * is tried again and again. */
static bool
may_last(const struct sim *s, const struct app *a)
{
	if (is_migrating(s, a))
		return true;
	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i]->state == SLOT_BACKOFF || a->slots[i]->state == SLOT_STARTING)
			return a->rollout.state == ROLLOUT_NONE;
	return a->ordered;
}

/* A deploy waits as long as one of its apps does, or a job that never ends. */
static bool
deploy_may_last(const struct sim *s)
{
	for (const struct app *a = s->core->apps; a; a = a->next)
		if (deploy_has_step(a->ops) &&
		    (may_last(s, a) || (step_of(a) && step_is_working(a))))
			return true;
	return false;
}

/* A worker that was told to go is gone within its timeouts, and those of the workers that share its socket. */
static void
check_leaving(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w && w->cause != CAUSE_NONE && !p->unkillable &&
		    w->since_us + 60 * SEC < s->now) {
			say(s, "worker %u of %s has left for %.0f s", w->id, w->app->name,
			    (double)(s->now - w->since_us) / 1e6);
			wrong(s, "a worker was told to go, and never goes");
		}
	}
}

/* Any process but a migration becomes ready, or is stopped, however slow the machine is. */
static void
check_starting(struct sim *s)
{
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++) {
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w && w->state == WORKER_STARTING && w->since_us + 250 * SEC < s->now &&
		    !may_be_migration(s, p))
			wrong(s, "a worker that is no migration is starting forever");
	}
}

void
wait_for_operations(struct sim *s)
{
	s->calm = true;
	/* Programs that crash all the time use up the simulator's processes. */
	for (int i = 0; i < 30 && s->procs_len < PROCS_MAX / 2; i++)
		run_until(s, s->now + 10 * SEC);
	if (s->ended || s->wrong || s->procs_len >= PROCS_MAX / 2)
		return;
	check_leaving(s);
	check_starting(s);
	for (const struct app *a = s->core->apps; a; a = a->next) {
		/* The load may have asked for fewer workers just now; check_leaving() bounds that. */
		if (!a->ops || may_last(s, a) || (a->ops->automatic && !a->ops->next) ||
		    (deploy_has_step(a->ops) && deploy_may_last(s)))
			continue;
		say(s, "%s: operation %d, %s, rollout %s", a->name, (int)a->ops->kind,
		    op_is_running(a->ops) ? "running" : "waiting",
		    rollout_state_to_string(a->rollout.state));
		for (unsigned i = 0; i < a->slots_len; i++)
			say(s, "    %s.%u: %s: %s", a->name, i,
			    slot_state_to_string(a->slots[i]->state), a->slots[i]->reason);
		wrong(s, "an operation never ends");
	}
}

void
check_end(struct sim *s)
{
	unsigned unkillable = 0;

	if (!s->ended) {
		wrong(s, "the master was told to stop and did not end");
		return;
	}
	for (request_id r = 1; r <= s->asked; r++)
		if (!s->answered[r]) {
			say(s, "request %u", r);
			wrong(s, "a request was never answered");
		}
	for (int i = 0; i < s->procs_len; i++) {
		if (s->procs[i].alive && !s->procs[i].unkillable) {
			say(s, "worker %u pid %d", s->procs[i].worker, (int)s->procs[i].pid);
			wrong(s, "a process is left after the end");
		}
		unkillable += s->procs[i].alive;
	}
	for (unsigned i = 0; i < APPS_MAX; i++)
		if (s->commands[i].of)
			wrong(s, "a release command is left after the end");
	if (unkillable > 0 && s->exit_code != 71)
		wrong(s, "an unkillable process is left and the exit code does not show it");
}

/* Returns how many apps may stop later than others. */
static unsigned
count_ordered(const struct sim *s)
{
	unsigned n = 0;

	for (const struct app *a = s->core->apps; a; a = a->next)
		n += a->generation &&
		     (a->generation->conf->after || a->generation->conf->shutdown_priority > 0);
	return n;
}

void
stop_the_master(struct sim *s)
{
	/* The longest way out that any configuration of random_conf() allows: delay, drain or
	 * stop timeout with its grace, abort, KILL and the wait for it; plus slack for a fork that
	 * is under way. One worker's bound is everybody's: they leave side by side, but for the
	 * apps that wait for others. */
	const uint64_t bound = (2000 + 3000 + 1000 + 1000 + 1000 + CORE_KILL_WAIT_MS + 3000) * MS *
	                       (1 + count_ordered(s));
	struct event ev = {.kind = EVENT_SHUTDOWN};
	uint64_t begun;

	if (s->ended)
		return;
	s->calm = true;
	ev.request = next_request(s);
	ev.shutdown.mode = (enum shutdown_mode)(1 + rnd(s, 4));
	begun = s->now;
	step(s, &ev);
	if (chance(s, 30)) {
		run_until(s, s->now + rnd(s, 3000) * MS);
		ev.shutdown.mode = (enum shutdown_mode)(1 + rnd(s, 4));
		if (!s->ended && !s->wrong) {
			ev.request = next_request(s);
			step(s, &ev);
		}
	}
	run_until(s, begun + bound);
}
