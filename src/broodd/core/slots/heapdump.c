/*
 * heapdump: a snapshot blocks a worker for seconds or minutes, and its memory is never returned. So the worker is
 * first replaced and drained as usual. Where it would get its stop signal, it waits for the snapshot instead.
 * stop_timeout then starts over.
 */
#include "broodd/core/slots/heapdump.h"

#include <string.h>

#include "broodd/core/model/cluster.h"

#define REVIEW_MS 500

bool
heapdump_is_cause(const struct worker *w)
{
	return w->replace_cause == CAUSE_REQUEST && strcmp(w->replace_reason, HEAPDUMP_REASON) == 0;
}

static bool
may_wait(const struct worker *w)
{
	const struct slot *s = w->slot;

	if (!w->awaits_snapshot || w->state != WORKER_DRAINING || w->drain.leftovers_only)
		return false;
	/* A stop must end in bounded time. */
	return w->app->core->shutdown == SHUTDOWN_NONE && slot_is_wanted(s);
}

bool
heapdump_holds_signal(struct worker *w, bool blocks_slot)
{
	bool was_held = w->drain.is_held;

	w->drain.is_held = may_wait(w) && !blocks_slot;
	if (was_held)
		w->drain.started_us = w->app->core->now_us;
	if (w->drain.is_held)
		worker_arm_ms(w, REVIEW_MS);
	return w->drain.is_held;
}
