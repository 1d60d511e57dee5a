/*
 * The real launch is made only when its event is delivered, so that none is lost with a master.
 */
#include "placeholders.h"

#include <stdlib.h>

#include "saved.h"

void
placeholder_make(struct core_target *t)
{
	struct launch *l = t->launch;

	t->is_unprepared = l->is_unprepared = true;
}

void
placeholders_note_action(struct sim *s, const struct action *a)
{
	const struct launch *l = a->launch;
	int app = app_index(s, a->app);

	if ((a->kind == ACTION_SPAWN || a->kind == ACTION_RUN_COMMAND) && l->is_unprepared)
		wrong(s, "a process is started for an app that is not prepared");
	if (a->kind != ACTION_PREPARE)
		return;
	if (!l->is_unprepared)
		wrong(s, "an app is prepared twice");
	plan(s, 0, &(struct event){.kind = EVENT_PREPARED, .app = s->names[app]}, -1);
}

void
placeholders_before_step(struct sim *s, struct event *ev)
{
	const struct app *a = ev->kind == EVENT_PREPARED ? core_find_app(s->core, ev->app) : NULL;
	struct core_target *t = &ev->prepared.target;
	struct launch *l;

	if (!a || !a->release.of)
		return;
	ev->prepared.fault = "cannot start: not found";
	if (s->faults[app_index(s, a->name)] == TEMPER_NOT_FOUND || s->launches_len == LAUNCHES_MAX)
		return;

	l = malloc(sizeof(*l));
	*l = *(struct launch *)a->release.of->launch;
	l->index = s->launches_len;
	l->is_unprepared = false;
	s->launches[s->launches_len++] = l;
	s->output[app_index(s, a->name)] = l;
	*t = target_of_generation(a->release.of);
	t->launch = l;
	t->conf = &l->conf;
	t->is_unprepared = false;
	s->cov->prepared++;
}
