/*
 * load: see the header.
 */
#include "broodd/worker/load.h"

#include <time.h>

#include "broodd/core/cluster.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"

/* Returns the processor time in microseconds that the process has used since the last call. */
static uint64_t
time_since(struct proc *p)
{
	uint64_t before_us = p->cpu_us;
	struct timespec t;
	clockid_t clock;

	if (p->pid <= 0 || clock_getcpuclockid(p->pid, &clock) != 0 ||
	    clock_gettime(clock, &t) != 0)
		return 0;
	p->cpu_us = (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
	return p->cpu_us - before_us;
}

void
load_measure(struct loop *l, const struct action *a)
{
	const struct app *app = core_find_app(l->core, a->app);
	struct event ev = {.kind = EVENT_LOAD, .app = a->app};

	for (unsigned i = 0; app && i < app->slots_len; i++) {
		const struct worker *w = app->slots[i]->current;
		struct proc *p = w ? procs_find(l, w->id) : NULL;

		ev.load.busy_us += p ? time_since(p) : 0;
	}
	loop_step(l, &ev);
}
