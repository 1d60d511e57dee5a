/*
 * The rules: a worker gets no stop signal during its snapshot, its slot keeps serving, and it does not outlive
 * the snapshot or its app.
 */
#include "heapdumps.h"

#include "checks.h"
#include "step.h"
#include "timeline.h"

#define SNAPSHOT_US (120 * SEC)
#define SETTLE_US   (60 * SEC)

enum story { FINISHED, CANCELED, RELOADED, STOPPED, STORY_MAX };

static void
fill_server(struct sim *s, struct core_target *t)
{
	struct launch *l = checks_fill_release(s, t, 2 /* with `listen` */, 200);

	l->temper = TEMPER_STUBBORN;
	l->conf.probe_path = NULL;
	l->conf.handover = HANDOVER_AUTO;
	l->conf.restart = RESTART_ALWAYS;
	l->conf.max_generations = 3;
	t->canary = 0;
}

static void
report_snapshot(struct sim *s, worker_id id, bool is_on)
{
	struct event ev = event_of(EVENT_ATTACHED, id);

	ev.attached.is_attached = ev.attached.takes_snapshot = ev.attached.wants_replacement =
	    is_on;
	step(s, &ev);
}

static void
check_held(struct sim *s, worker_id id)
{
	const struct worker *w = core_find_worker(s->core, id);

	if (!w || w->state != WORKER_DRAINING || !w->drain.is_held)
		wrong(s, "a worker is not kept drained and alive for its snapshot");
	else if (!worker_serves(w->slot->current))
		wrong(s, "a slot does not serve during a snapshot");
}

void
live_with_heap_snapshot(struct sim *s)
{
	enum story story = (enum story)rnd(s, STORY_MAX);
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	struct event command = {
	    .kind = story == STOPPED ? EVENT_STOP : EVENT_RELOAD, .app = s->names[0]};
	const struct worker *w;
	worker_id id;

	s->calm = s->is_quiet = s->steered[0] = true;
	s->apps = 1;
	fill_server(s, &first);
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + SETTLE_US);
	id = s->core->apps->slots[0]->current->id;
	report_snapshot(s, id, true);
	if (story != CANCELED) {
		run_until(s, s->now + SNAPSHOT_US);
		check_held(s, id);
	}
	if (story == RELOADED)
		fill_server(s, &command.target);
	if (story >= RELOADED) {
		command.request = next_request(s);
		step(s, &command);
		run_until(s, s->now + SETTLE_US);
	}
	if (story == RELOADED)
		check_held(s, id);
	if (story != STOPPED)
		report_snapshot(s, id, false);
	run_until(s, s->now + SETTLE_US);
	w = core_find_worker(s->core, id);
	if (w && !(story == CANCELED && worker_serves(w) && w->replace_cause == CAUSE_NONE))
		wrong(s, "a worker outlives its snapshot");
}
