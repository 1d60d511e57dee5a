/*
 * Decides when a lone job's successor stops waiting for the old worker, and when it has to wait again.
 */
#include "broodd/core/deploy/signalfirst.h"

#include "broodd/core/life/death.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"

/* The longest stop_timeout for which a release on trial gets a second try. */
#define LOCK_WAIT_MS 30000

void
signalfirst_on_told(struct worker *w)
{
	if (w->drain.told_us == 0)
		w->drain.told_us = w->app->core->now_us;
}

bool
signalfirst_may_overlap(const struct worker *old)
{
	const struct slot *s = old->slot;
	enum conf_handover handover = old->generation->conf->handover;

	if (old->drain.told_us == 0 || old->drain.lock == OLD_LOCK_SUSPECTED || s->spare)
		return false;
	/* The old release may have asked for a strict handover, even if the new one does not. */
	if (handover != HANDOVER_INFER && handover != HANDOVER_BESIDE)
		return false;
	return s->app->core->now_us >= old->drain.told_us + SIGNALFIRST_WAIT_MS * UINT64_C(1000);
}

static bool
is_finishing(const struct worker *old)
{
	return !old->drain.written_off && signalfirst_may_overlap(old);
}

void
signalfirst_report_overlap(struct slot *s)
{
	for (struct worker *old = s->leaving; old; old = old->next_leaving)
		if (is_finishing(old))
			note_worker(old, NOTE_OVERLAP, false,
			    "still running after %d s; starting its successor beside it (to wait "
			    "for its exit, set handover = after)",
			    SIGNALFIRST_WAIT_MS / 1000);
}

static bool
is_worth_waiting_for(const struct worker *old, const struct death *d)
{
	const struct rollout *r = &old->app->rollout;

	if (r->state != ROLLOUT_FORWARD || d->generation != r->to)
		return true;
	/* The release may simply be broken, and must not stall the queue behind a long job. */
	return old->generation->conf->stop_timeout_ms <= LOCK_WAIT_MS;
}

/* A program without a port counts as ready after one idle second, and may not have tried its lock by then. */
static bool
was_starting(const struct death *d)
{
	if (!d->end.was_ready || d->ready_for_us < CORE_STEADY_MS * UINT64_C(1000))
		return true;
	return d->ready_for_us < d->generation->conf->proof_ms * 1000;
}

bool
signalfirst_retries(struct slot *s, const struct death *d, bool is_own_fault)
{
	bool retries = false;

	for (struct worker *old = s->leaving; old; old = old->next_leaving) {
		if (!is_finishing(old) || old->drain.lock == OLD_LOCK_ABSENT)
			continue;
		if (!was_starting(d)) {
			/* A later failed start has another cause, such as an outage. */
			old->drain.lock = OLD_LOCK_ABSENT;
		} else if (is_own_fault && is_worth_waiting_for(old, d)) {
			old->drain.lock = OLD_LOCK_SUSPECTED;
			retries = true;
		}
	}
	return retries;
}
