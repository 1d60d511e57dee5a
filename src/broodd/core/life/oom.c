/*
 * Matches OOM kills to workers. The kernel reports only a count. If each worker has a cgroup with the
 * memory controller, there is one count per worker, and EVENT_OOM_KILLS arrives at once. Otherwise
 * there is one count for the whole cluster, which the master reads when a worker dies of SIGKILL.
 *
 * The kernel counts a kill before the process has exited, so the core waits for CORE_OOM_WAIT_MS.
 * If the worker is still running then, the victim was one of its children.
 */
#include "broodd/core/life/oom.h"

#include <inttypes.h>
#include <signal.h>

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"

static void
tell_lost_process(struct worker *w)
{
	uint64_t n = w->oom_seen - w->oom_kills;

	if (w->oom_seen <= w->oom_kills)
		return;
	w->oom_kills = w->oom_seen;
	note_worker(w, NOTE_PROCESS_KILLED, true,
	    "out of memory: the kernel killed %" PRIu64
	    " child process%s of this worker; give the service, container or machine more memory, "
	    "or run fewer at a time",
	    n, n == 1 ? "" : "es");
}

void
oom_on_kills(struct worker *w, uint64_t kills)
{
	struct core *c = w->app->core;

	if (w->drain.leftovers_only || kills <= w->oom_seen)
		return;
	w->oom_seen = kills;
	if (!timer_is_armed(&c->oom))
		timer_arm(&c->timers, &c->oom, c->now_us + CORE_OOM_WAIT_MS * 1000ull);
}

void
oom_on_due(struct core *c)
{
	for (struct worker *w = c->workers; w; w = w->by_id.next)
		if (!w->drain.leftovers_only)
			tell_lost_process(w);
}

bool
oom_explains(struct worker *w, const struct event *ev)
{
	uint64_t *explained = ev->exited.oom_of_worker ? &w->oom_kills : &w->app->core->oom_kills;

	if (ev->exited.end.signal == SIGKILL && w->step != LEAVE_KILLED &&
	    w->operator_signal != SIGKILL && ev->exited.oom_kills > *explained) {
		++*explained;
		return true;
	}
	/* The worker may have exited because a child was killed, so log that kill now. */
	tell_lost_process(w);
	return false;
}
