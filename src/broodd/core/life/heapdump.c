/*
 * heapdump: a snapshot blocks a worker for seconds or minutes, and its memory is never returned. So the worker is
 * first replaced and drained as usual. Where it would get its stop signal, it waits for the snapshot instead.
 * stop_timeout then starts over.
 */
#include "broodd/core/life/heapdump.h"

#include <string.h>

#include "broodd/core/life/leave.h"
#include "broodd/core/life/worker.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/slots/appkind.h"

#define REASON    "drained for a heap snapshot"
#define REVIEW_MS 500

bool
heapdump_can_replace(const struct worker *w)
{
	return worker_serves(w) && w->slot->current == w &&
	       w->generation->conf->restart != RESTART_NEVER &&
	       !appkind_needs_vacancy(w->app, w->slot->generation);
}

bool
heapdump_is_cause(const struct worker *w)
{
	return w->replace_cause == CAUSE_REQUEST && strcmp(w->replace_reason, REASON) == 0;
}

void
heapdump_on_attached(struct worker *w, const struct event *ev)
{
	bool is_new = ev->attached.wants_replacement && !w->is_retired;

	w->awaits_snapshot = ev->attached.takes_snapshot;
	w->is_retired = ev->attached.wants_replacement;
	if (w->drain.is_held && !w->awaits_snapshot)
		worker_arm_ms(w, 0);
	if (!is_new || !heapdump_can_replace(w))
		return;
	/* A replacement that is due for another reason will do as well. */
	if (w->replace_cause == CAUSE_NONE || heapdump_is_cause(w))
		worker_want_replacement(w, CAUSE_REQUEST, REASON, 0);
}

static bool
may_wait(const struct worker *w)
{
	const struct slot *s = w->slot;

	if (!w->awaits_snapshot || w->state != WORKER_DRAINING || w->drain.leftovers_only)
		return false;
	/* A stop must end in bounded time. */
	if (w->app->core->shutdown != SHUTDOWN_NONE || !slot_is_wanted(s))
		return false;
	/* Clients would have to wait if the slot's next worker needs this one gone. */
	return !leave_blocks(s);
}

bool
heapdump_holds_signal(struct worker *w)
{
	bool was_held = w->drain.is_held;

	w->drain.is_held = may_wait(w);
	if (was_held)
		w->drain.started_us = w->app->core->now_us;
	if (w->drain.is_held)
		worker_arm_ms(w, REVIEW_MS);
	return w->drain.is_held;
}
