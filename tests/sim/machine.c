/*
 * All workers have the same size. A small machine has memory for one worker per slot, and for at most
 * two more. Nothing is killed when it runs out; programs.c kills workers at random anyway.
 */
#include "machine.h"

#include <limits.h>
#include <string.h>

#define WORKER_BYTES UINT64_C(100)

static uint64_t
free_bytes(const struct sim *s)
{
	unsigned workers = s->extra_workers;

	for (const struct app *a = s->core->apps; a; a = a->next)
		workers += a->target_len;
	for (int i = 0; i < s->procs_len && workers > 0; i++)
		workers -= s->procs[i].alive;
	return workers * WORKER_BYTES;
}

void
machine_weigh(struct sim *s, const struct action *a)
{
	struct event ev = {.kind = EVENT_WEIGHED, .app = s->names[app_index(s, a->app)]};

	ev.weighed.rss_bytes = ev.weighed.pss_bytes = WORKER_BYTES;
	ev.weighed.available_bytes = s->is_small ? free_bytes(s) : rnd_aside(s, 1200);
	ev.weighed.with_swap_bytes = s->is_small ? free_bytes(s) : UINT64_MAX;
	plan(s, s->is_small ? rnd_aside(s, 50) * MS : 0, &ev, -1);
}

void
machine_set_score(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "the OOM score of a process that does not exist is changed");

	if (!p)
		return;
	p->is_expendable = a->oom_score.is_expendable;
	s->cov->expendables += p->is_expendable;
	if (!s->is_small || p->launch->conf.oom_score_adj != INT_MIN)
		wrong(s, "an OOM score is changed despite oom_score_adj, or with enough memory");
}

/* Returns true if a server was already stopping before this step. */
static bool
has_stopping_server(const struct sim *s)
{
	for (const struct worker *w = s->core->workers; w; w = w->by_id.next)
		if (w->state == WORKER_STOPPING && w->since_us < s->now && !w->drain.written_off &&
		    w->generation->conf->listen_len > 0 && !schedule_is_set(w->generation))
			return true;
	return false;
}

static void
judge_start_without_memory(struct sim *s, const struct worker *w)
{
	bool is_rollback = w->app->ops->step.undoes;

	if (!is_rollback && has_stopping_server(s))
		wrong(s, "a worker that does not fit starts before an old one has exited");
	if (!w->app->rollout.headroom.has_warned)
		wrong(s, "a worker that does not fit starts without a warning");
	if (w->spawn.is_expendable !=
	    (!is_rollback && w->generation->conf->oom_score_adj == INT_MIN))
		wrong(s, "the wrong worker is the OOM killer's first choice");
}

static void
judge_action(struct sim *s, const struct event *ev, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, a->worker);

	if (a->kind == ACTION_SPAWN && strcmp(ev->app, a->app) == 0 &&
	    ev->weighed.with_swap_bytes < WORKER_BYTES && w && w == w->slot->next &&
	    w->slot->state == SLOT_SERVING && w->generation == w->app->rollout.to)
		judge_start_without_memory(s, w);
}

void
check_machine(struct sim *s, const struct event *ev)
{
	for (size_t i = 0; ev->kind == EVENT_WEIGHED && i < s->actions.len; i++)
		judge_action(s, ev, &s->actions.items[i]);
	for (const struct app *a = s->core->apps; a; a = a->next) {
		if (a->rollout.headroom.state != HEADROOM_WAITING)
			continue;
		s->cov->memory_waits++;
		if (!s->is_small || a->ops->step.undoes)
			wrong(s, "a rollback, or a rollout with enough memory, waits for memory");
	}
	for (int i = 0; s->is_small && i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w =
		    p->alive && p->is_expendable ? core_find_worker(s->core, p->worker) : NULL;

		if (w && w->state == WORKER_READY)
			wrong(s, "a ready worker is still the OOM killer's first choice");
	}
}
