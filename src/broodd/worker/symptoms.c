/*
 * symptoms: each fact is stored with the launch or the worker that it describes, and so ends with it.
 */
#include "broodd/worker/symptoms.h"

#include "broodd/core/model/cluster.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "lib/proto/msg.h"
#include "lib/util/clock.h"

#define BUSY_MIN 0.7 /* from about here on, requests mostly wait for each other */

static struct response_window *
window_of(const struct generation *g)
{
	struct launch *la = g->launch;

	return &la->responses;
}

const struct response_window *
symptoms_get_responses(const struct generation *g)
{
	return window_of(g);
}

const char *
symptoms_get_commit(const struct generation *g)
{
	const struct launch *la = g->launch;

	return la->commit;
}

static void
record_load(struct worker_report *r, const struct msg *m)
{
	uint64_t now_us = clock_now_us();

	if (m->has_heap && m->heap_bytes > 0)
		heap_trend_add(&r->heap_trend, m->heap_bytes, now_us);
	if (m->busy < BUSY_MIN)
		r->busy_since_us = 0;
	else if (r->busy_since_us == 0 || now_us - r->beat_us > BUSY_BEAT_US)
		r->busy_since_us = now_us;
}

void
symptoms_on_beat(struct proc *p, const struct generation *g, const struct msg *m)
{
	struct worker_report *r = &p->report;

	record_load(r, m);
	if (!g || !m->has_errors)
		return;
	/* Responses since an old snapshot cannot be dated, and a counter that falls was reset. */
	if (!r->is_restored && m->requests >= r->requests && m->errors >= r->errors)
		response_window_add(
		    window_of(g), m->requests - r->requests, m->errors - r->errors, clock_now_us());
	r->is_restored = false;
}

/* Returns true while a deploy or a reload is replacing the generation that has served with g. */
static bool
is_being_deployed(const struct app *app, const struct generation *g)
{
	const struct op *op = app->ops;

	if (!app->has_served || g == app->served || !op || op->deploy != g->brought.number)
		return false;
	return g->intent == INTENT_DEPLOY_ALL || (g->intent == INTENT_DEPLOY && !g->is_restart);
}

static void
record_deploy(const struct worker *w)
{
	if (w && is_being_deployed(w->app, w->generation) &&
	    window_of(w->generation)->deployed_us == 0)
		window_of(w->generation)->deployed_us = clock_now_us();
}

/* Files that are updated in place may belong to another commit by the time that somebody asks. */
static void
record_commit(const struct worker *w)
{
	struct launch *la = w ? w->generation->launch : NULL;

	if (!la || la->has_read_commit)
		return;
	la->has_read_commit = true;
	if (!commitid_find(la, la->commit))
		la->commit[0] = '\0';
}

/* A note with a slot means that `overlap = allow` has reached its limit. Without a slot, only
 * `overlap = skip` makes a running worker the cause. */
static void
record_skipped_run(struct loop *l, const struct action *note)
{
	const struct app *app = core_find_app(l->core, note->app);

	if (!app || !schedule_is_set(app->generation) ||
	    (note->slot < 0 && app->generation->conf->overlap != OVERLAP_SKIP))
		return;
	for (unsigned i = 0; i < app->slots_len; i++) {
		const struct worker *w = app->slots[i]->current;
		struct proc *p = w ? procs_find(l, w->id) : NULL;

		if (p && (note->slot < 0 || note->slot == (int)i))
			p->report.skipped_runs++;
	}
}

void
symptoms_on_action(struct loop *l, const struct action *a)
{
	if (a->kind == ACTION_SPAWN) {
		const struct worker *w = core_find_worker(l->core, a->worker);

		record_deploy(w);
		record_commit(w);
	} else if (a->kind == ACTION_NOTE && a->note.kind == NOTE_RUN_SKIPPED) {
		record_skipped_run(l, a);
	}
}
