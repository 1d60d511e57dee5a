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

/* Returns true if the app is a server whose workers have all exited with an error, the last one just now. */
static bool
has_just_died(const struct sim *s, const struct app *a)
{
	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i]->state != SLOT_EXITED || a->slots[i]->last_code == 0)
			return false;
	return a->target_len > 0 && a->generation->conf->listen_len > 0 && s->event == EVENT_EXITED;
}

/* Later replies of the step belong to the operations behind the start. So may the first one, if the start's
 * request also waits for other apps, or was lost with a master. */
static void
judge_success(struct sim *s)
{
	if (s->releases.replies == 1 && s->apps == 1 && !s->stood && s->starts_before[0] &&
	    s->core->apps && has_just_died(s, s->core->apps))
		wrong(s, "a start succeeds although its server is down");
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
	if (a->kind == ACTION_REPLY && a->reply.code == REPLY_DONE)
		judge_success(s);
}
