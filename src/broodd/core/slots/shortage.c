/*
 * Retries a worker that cannot be forked, because descriptors, processes or memory have run out. The
 * program is not to blame, and the shortage may pass. So the core tries again every CORE_SPAWN_RETRY_MS,
 * and counts no restart. It logs the cause and a remedy once per CORE_SHORTAGE_TELL_MS for each app.
 * They are always available as the reason of the slot and its worker.
 *
 * If the master's own limit on descriptors is too low, someone who is waiting for the first start would
 * wait forever. In that case, the slot gives up once nothing is in progress that could free descriptors.
 */
#include "broodd/core/slots/shortage.h"

#include <errno.h>

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/ops/firststart.h"

static const char *
remedy_for(int error)
{
	switch (error) {
	case EMFILE:
		return "raise the master's open file limit (ulimit -Hn, LimitNOFILE=)";
	case ENFILE:
		return "raise fs.file-max";
	case EAGAIN:
		return "raise the process limit (ulimit -u, pids.max, TasksMax=)";
	default:
		return "free up memory";
	}
}

/* Returns true if any worker is starting or stopping. The master closes some descriptors
 * when that is over. */
static bool
may_free_descriptors(const struct core *c)
{
	for (const struct worker *w = c->workers; w; w = w->by_id.next)
		if (w->pid != 0 && !worker_serves(w))
			return true;
	return false;
}

bool
shortage_is_lasting(const struct worker *w, int error)
{
	const struct core *c = w->app->core;

	return error == EMFILE && firststart_is_awaited(c) &&
	       w->spawn.failures >= CORE_SHORTAGE_TRIES && !may_free_descriptors(c);
}

void
shortage_on_refusal(struct worker *w, const char *text, int error)
{
	struct app *a = w->app;
	uint64_t now_us = a->core->now_us;

	w->spawn.failures++;
	text_format(w->reason, "%s (tried %u time%s); %s, or run fewer workers", text,
	    w->spawn.failures, w->spawn.failures == 1 ? "" : "s", remedy_for(error));
	if (w->slot->current == w)
		text_set(w->slot->reason, w->reason);
	worker_arm_ms(w, CORE_SPAWN_RETRY_MS);
	if (a->short_told_us != 0 && now_us < a->short_told_us + CORE_SHORTAGE_TELL_MS * 1000ull)
		return;
	a->short_told_us = now_us;
	note_worker(w, NOTE_SPAWN_WAITING, true,
	    "%s; %s, or run fewer workers. Retrying every second", text, remedy_for(error));
}
