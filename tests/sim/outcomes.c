/*
 * Compares what the core reports with the processes that are serving at that moment.
 */
#include "outcomes.h"

#include <string.h>

/* A master that recovers from a crash has yet to learn what happened after its snapshot. */
static bool
may_serve(const struct sim *s, const char *app)
{
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (strcmp(p->app, app) == 0 &&
		    (p->serves || (s->stood && p->alive && p->ever_ready)))
			return true;
	return false;
}

/* Returns true if the worker is the last one of a server that nothing restarts. */
static bool
is_last_chance(const struct worker *w)
{
	const struct app *a = w->app;

	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i] != w->slot && a->slots[i]->state != SLOT_EXITED)
			return false;
	return w == w->slot->current && !w->slot->next && !w->slot->spare &&
	       w->generation->conf->restart == RESTART_NEVER && w->generation->conf->listen_len > 0;
}

void
outcomes_before_step(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	const struct op *op = w ? w->app->ops : NULL;

	if (ev->kind == EVENT_EXITED && ev->exited.end.code > 0 && op && op->kind == OP_START &&
	    op_is_running(op) && op->requests_len > 0 && is_last_chance(w))
		s->failed_start = op->requests[0]->id;
}

void
outcomes_note_action(struct sim *s, const struct action *a)
{
	int proc =
	    a->kind == ACTION_TRANSITION && a->transition.of_worker ? find_proc(s, a->pid) : -1;

	if (proc >= 0)
		s->procs[proc].serves =
		    a->transition.to == WORKER_READY || a->transition.to == WORKER_STALLED;
	if (a->kind == ACTION_NOTE && strstr(a->text, "the previous version is still running") &&
	    a->note.kind == NOTE_ROLLOUT_FAILED && !may_serve(s, a->app))
		wrong(s, "the previous version is said to be running, and no worker is ready");
	if (a->kind == ACTION_REPLY && a->reply.code == REPLY_DONE && s->failed_start != 0 &&
	    a->reply.request == s->failed_start)
		wrong(s, "a start succeeds although its server is down");
}
