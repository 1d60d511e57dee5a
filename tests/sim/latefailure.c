/*
 * In random runs, any death suspends the rule that a rollout keeps its ready workers. Here, only new workers die.
 */
#include "latefailure.h"

#include "configs.h"
#include "releases.h"
#include "step.h"
#include "timeline.h"

#define WORKERS 4

static struct launch *
fill_steady_server(struct sim *s, struct core_target *t)
{
	struct launch *l;

	choose_code(s);
	while ((l = fill_server(s, t, 0))->node || l->adhoc)
		l->live = false;
	l->conf.ready = READY_NOTIFY;
	l->conf.rollout = ROLLOUT_AUTO;
	l->conf.probe_path = NULL;
	l->conf.probe_argv = NULL;
	l->conf.watchdog_ms = 0;
	l->conf.max_surge = 1;
	l->conf.max_unavailable = 0;
	l->conf.min_uptime_ms = 1000;
	l->intact = true;
	t->workers = WORKERS;
	t->canary = 0;
	return l;
}

void
live_through_late_failure(struct sim *s)
{
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	struct event reload = {.kind = EVENT_RELOAD, .app = s->names[0]};
	const struct launch *old;
	unsigned serving = 0;

	s->calm = s->is_quiet = true;
	s->apps = 1;
	s->steered[0] = chance(s, 65);
	old = fill_steady_server(s, &first);
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + 10 * SEC);
	fill_steady_server(s, &reload.target)->fails_late = true;
	reload.request = next_request(s);
	step(s, &reload);
	run_until(s, s->now + 60 * SEC);
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++) {
		serving += p->launch == old && p->serves;
		if (p->launch == old && p->slot > 0 && !p->serves)
			wrong(
			    s, "a failed rollout has stopped an old worker that it never replaced");
	}
	if (serving != WORKERS)
		wrong(s, "the old release does not serve in all slots after a failed rollout");
}
