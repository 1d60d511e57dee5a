/*
 * proof: decides how long a new release is on trial, and keeps old workers on standby meanwhile. A
 * worker on standby is a draining worker in its first step, LEAVE_DELAY, with `standby` set.
 */
#include "broodd/core/deploy/proof.h"

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/evidence.h"
#include "broodd/core/model/generation.h"
#include "broodd/core/life/leave.h"
#include "broodd/core/life/recycle.h"
#include "broodd/core/deploy/rollout.h"
#include "broodd/core/slots/slot.h"
#include "broodd/core/life/stall.h"
#include "broodd/core/life/worker.h"

void
proof_on_ready(const struct worker *w)
{
	struct rollout *r = &w->app->rollout;

	if (r->state == ROLLOUT_FORWARD && w->generation == r->to && r->ready_us == 0)
		r->ready_us = w->ready_us;
}

static uint64_t
uptime_us(const struct app *a)
{
	return a->rollout.to->conf->proof_ms * 1000;
}

uint64_t
proof_due_us(const struct app *a)
{
	return a->rollout.ready_us == 0 ? 0 : a->rollout.ready_us + uptime_us(a);
}

/* By default, every old worker stands by for the whole proof. */
static uint64_t
standby_limit_us(const struct app *a)
{
	uint64_t delay_ms = a->rollout.to->conf->node_log_rejections ? CONF_REJECTION_MS : 0;

	return (CORE_STANDBY_MS + delay_ms) * 1000;
}

static bool
is_last_old(const struct worker *old)
{
	const struct app *a = old->app;

	for (unsigned i = 0; i < a->target_len; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w != old && worker_serves(w) && w->generation != a->rollout.to)
			return false;
	}
	return true;
}

uint64_t
proof_standby_us(const struct worker *old, const struct worker *new)
{
	const struct app *a = old->app;
	const struct rollout *r = &a->rollout;
	uint64_t now_us = a->core->now_us, until_us;

	if (r->state != ROLLOUT_FORWARD || new->generation != r->to || old->generation == r->to ||
	    !worker_serves(old) || r->is_slowed)
		return 0;
	until_us = proof_due_us(a);
	if (!is_last_old(old) && uptime_us(a) > standby_limit_us(a))
		until_us = r->ready_us + standby_limit_us(a);
	/* If every worker is a canary, no old worker would be left to fall back on. */
	if (r->to->canary > 0 && is_last_old(old) && until_us < now_us + r->to->hold_us)
		until_us = now_us + r->to->hold_us;
	if (proof_awaits_deploy(a) && until_us <= now_us)
		until_us = now_us + CORE_STANDBY_MS * 1000ull;
	return until_us > now_us ? until_us : 0;
}

bool
proof_awaits_deploy(const struct app *a)
{
	enum deploy_stage stage = deploy_stage_of(a);

	return a->rollout.state == ROLLOUT_FORWARD && a->rollout.first_alone &&
	       (stage == STAGE_FIRST || stage == STAGE_HALTED);
}

bool
proof_is_pending(const struct app *a, const struct generation *g)
{
	const struct rollout *r = &a->rollout;

	if (r->state != ROLLOUT_FORWARD || g != r->to)
		return false;
	return g->canary > 0 || g->conf->probation_ms > 0 || r->hold == HOLD_PROOF ||
	       a->core->now_us < proof_due_us(a);
}

bool
proof_refute(struct worker *w, const char *reason)
{
	char text[ACTION_TEXT_MAX];

	if (!proof_is_pending(w->app, w->generation))
		return false;
	text_format(text, "%s.%u: %s", w->app->name, w->slot->index, reason);
	rollout_fail(w->app, text);
	return true;
}

/* --- standby --------------------------------------------------------------------------------- */

static struct worker *
find_standby(const struct slot *s)
{
	struct worker *w = s->leaving;

	while (w && !worker_stands_by(w))
		w = w->next_leaving;
	return w;
}

bool
proof_reinstate(struct slot *s)
{
	static const char reason[] = "back in service: the rollout failed";
	struct worker *w = find_standby(s);

	if (!w || w->generation != s->before || w->mute)
		return false;
	if (s->current)
		worker_leave(s->current, CAUSE_ROLLOUT_FAILED, "the rollout failed", false);
	slot_adopt(s, s->before);
	leave_unlink(w);
	w->cause = CAUSE_NONE;
	w->step = LEAVE_NONE;
	w->drain.delay = DELAY_CONFIGURED;
	s->current = w;
	s->seat = w->seat;
	s->back = w->back;
	s->at = w->shown.at;
	s->at_generation = w->generation->number;
	s->at_number = w->number;
	worker_set_state(w, WORKER_READY, reason);
	if (s->state != SLOT_SERVING)
		slot_set_state(s, SLOT_STARTING, reason); /* the only way to serving */
	slot_set_state(s, SLOT_SERVING, reason);
	w->alive_us = s->app->core->now_us;
	evidence_record(w);
	stall_begin(w);
	recycle_begin(w);
	if (w->replace_cause != CAUSE_NONE)
		worker_arm_ms(w, CORE_SPAWN_RETRY_MS);
	return true;
}

void
proof_dismiss(struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++) {
		struct worker *w = find_standby(a->slots[i]);

		if (w)
			leave_delay_over(w);
	}
}
