/*
 * Rules that the state of the core must obey after every step.
 */
#include "state_rules.h"

#include <string.h>

#include "gate.h"

/* While a rollout runs and nothing dies on its own, there are never fewer ready workers than when
 * it began, but for max_unavailable and a smaller target. */
static void
check_ready_kept(struct sim *s, const struct app *a, unsigned i)
{
	const struct rollout *r = &a->rollout;
	unsigned ready = app_count_ready(a), floor_ready, slack;

	/* One may fail and the next begin in a single step. */
	if (r->state == ROLLOUT_FORWARD &&
	    (s->rollout_before[i] != ROLLOUT_FORWARD || s->began_now[i])) {
		s->quiet_since_rollout[i] = !s->disturbed[i];
		s->ready_at_start[i] = s->ready_before[i];
		/* The one that failed took back the slots that it had added, and may have left others
		 * without a worker, as its own configuration allowed. One that ended may have wanted
		 * fewer, or a reload to a schedule may have come between. */
		if ((s->failed_now[i] || s->fewer_now[i] || s->answered_now) &&
		    ready < s->ready_before[i])
			s->ready_at_start[i] = ready;
	}
	s->disturbed[i] = false;
	s->ready_before[i] = ready;
	if (r->state != ROLLOUT_FORWARD && r->state != ROLLOUT_BACK)
		return;
	if (!s->quiet_since_rollout[i] || a->wanted != APP_RUN)
		return;
	slack = r->to->conf->max_unavailable > r->from->conf->max_unavailable
	            ? r->to->conf->max_unavailable
	            : r->from->conf->max_unavailable;
	if (r->to->conf->handover != HANDOVER_BESIDE ||
	    r->from->conf->handover != HANDOVER_BESIDE ||
	    ((const struct launch *)r->to->launch)->stops_first)
		slack++; /* an old process ends first */
	floor_ready = s->ready_at_start[i];
	if (floor_ready > r->new_len)
		floor_ready = r->new_len;
	if (floor_ready > r->old_len)
		floor_ready = r->old_len;
	if (ready + slack < floor_ready)
		wrong(s, "fewer ready workers than when the rollout began");
}

static void
check_spares(struct sim *s, const struct app *a)
{
	unsigned n = 0;

	/* The end of a rollout, and of the master, may come when the app has advanced already. */
	if (s->core->shutdown != SHUTDOWN_NONE && a->wanted == APP_RUN)
		return;
	for (unsigned i = 0; i < a->spares_len; i++)
		n += a->spares[i]->current != NULL;
	for (unsigned i = 0; a->rollout.state == ROLLOUT_NONE && i < a->spares_len; i++)
		if (a->spares[i]->current && a->spares[i]->current->generation != a->generation)
			wrong(s, "a spare is of an old generation");
	if (n > 0 && (a->wanted != APP_RUN || n > a->generation->conf->spares))
		wrong(s, "more spares than the configuration asks for");
}

/* Of those that serve a slot, or shall: a spare's may wait for ever. */
static void
check_answered(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w;

		if (!p->alive || !p->asked || p->answered)
			continue;
		w = core_find_worker(s->core, p->worker);
		if (w && w->cause == CAUSE_NONE && !w->slot->spare)
			wrong(s, "a worker's listen() is not answered");
	}
}

static void
check_live_count(struct sim *s, const struct app *a)
{
	unsigned most = a->slots_len, n = 0;

	for (unsigned i = 0; i < a->slots_len; i++)
		n += (a->slots[i]->current != NULL) + (a->slots[i]->next != NULL);
	if (n > 2 * most)
		wrong(s, "more workers than workers + surge");
}

/* A slot that went and came again, perhaps within one step, has a new history, and no address. */
static void
forget_addresses(struct sim *s, const struct app *a, int app)
{
	for (unsigned i = 0; i < 64; i++) {
		unsigned entries = i < a->slots_len ? a->slots[i]->history_at : 0;

		if (entries < s->entries[app][i])
			s->listened[app][i] = NULL;
		s->entries[app][i] = entries;
	}
}

/* Limits replace the worker of one slot of an app at a time: by a successor beside it, or by one that
 * starts when it has ended. No timer runs for a limit that is not set. */
static void
check_limits(struct sim *s, const struct app *a, int app)
{
	unsigned n = 0;

	for (unsigned i = a->slots_len; i < 64; i++)
		s->gap[app][i] = false;
	for (unsigned i = 0; i < a->slots_len && i < 64; i++) {
		const struct slot *t = a->slots[i];
		const struct worker *w = t->current;
		const struct conf_app *conf = w ? w->generation->conf : NULL;

		s->gap[app][i] |= s->left_now[app][i];
		s->gap[app][i] &= t->state == SLOT_STARTING || t->state == SLOT_BACKOFF;
		n += s->gap[app][i] || (t->next && w && w->replace_cause == CAUSE_LIMIT &&
		                           t->next->generation == w->generation);
		if (w && w->state != WORKER_STARTING && timer_is_armed(&w->life) &&
		    conf->max_lifetime_ms == 0 && conf->max_requests == 0)
			wrong(s, "a timer runs for a limit that is not set");
	}
	if (n > 1)
		wrong(s, "limits replace the workers of two slots at once");
}

/* When a rollout begins, workers of older generations than the two concerned must have gone, as
 * far as max_generations says. */
static void
check_generations(struct sim *s, const struct app *a)
{
	unsigned seen[16], n = 0;

	for (unsigned i = 0; i < a->slots_len; i++) {
		for (const struct worker *w = a->slots[i]->leaving; w; w = w->next_leaving) {
			bool known =
			    w->generation == a->rollout.from || w->generation == a->rollout.to ||
			    w->drain.written_off ||
			    w->pid == 0 || /* its start was asked for, and is not answered */
			    w->since_us == s->now; /* told just now */

			for (unsigned k = 0; k < n && !known; k++)
				known = seen[k] == w->generation->number;
			if (!known && n < 16)
				seen[n++] = w->generation->number;
		}
	}
	if (n + 2 > a->rollout.to->conf->max_generations &&
	    !a->rollout.to->conf->max_generations_unset)
		wrong(s, "more generations alive than max_generations");
}

/* A step may pass through `none` on its way from one rollout to the next, and through `forward` if a slot of the new
 * generation has failed already: under a master that had begun the same rollout. */
static void
count_rollout_step(struct sim *s, enum rollout_state from, enum rollout_state to)
{
	enum rollout_state by = ROLLOUT_NONE;

	if (!rollout_state_is_legal(from, by) || !rollout_state_is_legal(by, to))
		by = ROLLOUT_FORWARD;
	if (rollout_state_is_legal(from, to)) {
		s->cov->rollout[from][to]++;
	} else if (rollout_state_is_legal(from, by) && rollout_state_is_legal(by, to)) {
		s->cov->rollout[from][by]++;
		s->cov->rollout[by][to]++;
	} else {
		s->cov->rollout[from][to]++;
		wrong(s, "a rollout took a step that is not legal");
	}
}

/* A run ends when its time is over, but for a master that stood still. */
static void
check_timeouts(struct sim *s, const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len && !s->stood; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w && w->pid != 0 && w->generation->conf->timeout_ms > 0 &&
		    s->now > w->spawned_us + w->generation->conf->timeout_ms * MS)
			wrong(s, "a job runs for longer than its timeout");
	}
}

/* The others wait until the first workers of a rollout have proved themselves. */
static void
check_canary(struct sim *s, const struct app *a)
{
	const struct rollout *r = &a->rollout;

	for (unsigned i = r->to ? r->to->canary : 0;
	    r->state == ROLLOUT_FORWARD && i > 0 && i < r->old_len && i < a->slots_len; i++)
		if (a->slots[i]->generation == r->to && a->slots[i]->state != SLOT_RESTING)
			wrong(s, "a rollout moves more than its first slots");
}

/* An operator's start forgives all deaths, and lets workers listen elsewhere, also where a slot goes on waiting for
 * what its last worker left behind, so that it takes no step. The start may be over in the same step. */
static void
forgive_start(struct sim *s, const struct app *a, int app)
{
	bool starts = a->ops && op_is_running(a->ops) && a->ops->kind == OP_START;

	if (starts && !s->starts_before[app]) {
		memset(s->watch[app], 0, sizeof(s->watch[app]));
		memset(s->crashes[app], 0, sizeof(s->crashes[app]));
	}
	for (unsigned i = 0; i < a->slots_len && i < 64; i++) {
		const struct slot *slot = a->slots[i];

		if (slot->state != SLOT_SERVING && slot->at.len == 0)
			s->listened[app][i] = NULL;
		if (slot->state != SLOT_SERVING && slot->backoff.boot.all == 0) {
			s->watch[app][i] = (struct slot_watch){0};
			s->crashes[app][i].len = 0;
		}
	}
	s->starts_before[app] = starts;
}

/* The slots that have yet to move may be waiting for the one that gave up. */
static void
check_given_up(struct sim *s, const struct app *a)
{
	const struct rollout *r = &a->rollout;

	if (r->state != ROLLOUT_FORWARD || r->first_alone || r->to->canary > 0 ||
	    a->ops->step.stage == STAGE_HALTED)
		return;
	for (unsigned i = 0; i < r->new_len && i < a->target_len; i++)
		if (a->slots[i]->generation == r->to && a->slots[i]->state == SLOT_FAILED)
			wrong(s, "a rollout continues although a slot that it has moved gave up");
}

/* When nothing is under way, each wanted slot has a worker, or waits for one, or has ended. An app that has never
 * started, since another one or its release command had failed, may have slots that were added later. */
static void
check_rest(struct sim *s, const struct app *a)
{
	if (a->wanted != APP_RUN || a->ops || a->rollout.state != ROLLOUT_NONE ||
	    s->core->shutdown != SHUTDOWN_NONE || schedule_is_set(a->generation) ||
	    (a->generation->conf->release && !a->generation->released) || a->starts == 0)
		return;
	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i]->state == SLOT_RESTING && !a->slots[i]->drained)
			wrong(s, "a slot rests for ever, and its app runs");
}

/* Where an accepted configuration did not come into force, or was taken back, the output must follow. */
static void
check_output(struct sim *s, const struct app *a, int i)
{
	if (a->generation && !a->ops && a->rollout.state == ROLLOUT_NONE && a->wanted != APP_GO &&
	    s->core->shutdown == SHUTDOWN_NONE && s->output[i] &&
	    s->output[i] != a->generation->launch)
		wrong(s, "the output goes where another configuration says");
}

void
check_world(struct sim *s)
{
	const char *bad = core_check(s->core);

	if (bad)
		wrong(s, bad);
	check_answered(s);
	if (timer_is_armed(&s->core->measure) && !s->measures)
		wrong(s, "a timer runs for a limit that is not set");
	for (const struct app *a = s->core->apps; a; a = a->next) {
		int i = app_index(s, a->name);

		check_live_count(s, a);
		check_timeouts(s, a);
		check_spares(s, a);
		check_rest(s, a);
		check_gate(s, a);
		if (i < 0)
			continue;
		forget_addresses(s, a, i);
		forgive_start(s, a, i);
		check_limits(s, a, i);
		check_ready_kept(s, a, (unsigned)i);
		check_canary(s, a);
		check_given_up(s, a);
		check_output(s, a, i);
		if (s->rollout_before[i] != a->rollout.state) {
			count_rollout_step(s, s->rollout_before[i], a->rollout.state);
			if (a->rollout.state == ROLLOUT_FORWARD)
				check_generations(s, a);
		}
		s->rollout_before[i] = a->rollout.state;
		if (s->failed_now[i] && !a->ops && s->core->shutdown == SHUTDOWN_NONE &&
		    s->releases.replies <= 1 && /* a start may have followed at once */
		    !s->releases.apps[i].had_queue && /* even one whose client is gone */
		    a->wanted == APP_RUN && a->target_len > a->rollout.old_len && !a->scaled &&
		    a->generation->shared_workers == 0 && !schedule_is_set(a->generation))
			wrong(s, "a failed rollout keeps slots that it added");
		s->began_now[i] = s->failed_now[i] = s->fewer_now[i] = false;
	}
	s->answered_now = false;
}

void
check_silence(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w && (w->state == WORKER_READY || w->state == WORKER_STALLED) &&
		    s->now > late_from(p, w))
			wrong(s, "a silent worker is left alone");
	}
}
