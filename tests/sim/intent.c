/*
 * Notes whether each app is running or stopped while it has no operation. Once it has none again, only a command
 * that asks for the opposite may have changed that.
 */
#include "intent.h"

#include <string.h>

static bool
concerns(const struct event *ev, const struct app *a)
{
	return !ev->app || strcmp(ev->app, a->name) == 0;
}

/* A rollback stops the apps that have no earlier release. */
static bool
may_stop(const struct event *ev, const struct app *a)
{
	return (ev->kind == EVENT_STOP || ev->kind == EVENT_ROLLBACK) && concerns(ev, a);
}

static bool
may_start(const struct sim *s, const struct event *ev, const struct app *a)
{
	if (ev->kind == EVENT_START || ev->kind == EVENT_RESTART)
		return concerns(ev, a);
	/* A deploy starts a stopped app, unless it fails. deploys.c follows only one deploy at a time. */
	return ev->kind == EVENT_CONFIGURE && s->deploy.number != s->core->deploy.last;
}

/* Returns true if the deploy that deploys.c is following has failed, or is still under way. */
static bool
is_in_unfinished_deploy(const struct sim *s)
{
	return s->deploy.number != 0 &&
	       (deploy_is_pending(s->core) || s->core->deploy.culprit[0] != '\0');
}

static bool
has_begun_run(const struct sim *s, const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i]->since_us == s->now)
			return true;
	return false;
}

/* Returns true if a run that is due has to start sooner or later. */
static bool
can_run(const struct app *a)
{
	const struct generation *g = a->generation;

	return schedule_is_set(g) && !releasecommand_is_missing(g) && a->target_len > 0 &&
	       !a->slots[0]->drained;
}

static void
check_app(struct sim *s, const struct event *ev, const struct app *a, struct intent_watch *w)
{
	if (may_stop(ev, a))
		w->is_running = false;
	if (may_start(s, ev, a) || !is_in_unfinished_deploy(s))
		w->is_stopped = false;
	if (w->is_running && w->has_due_run && !a->alarm.run_waits && can_run(a) &&
	    !has_begun_run(s, a) && !s->was_short)
		wrong(s, "a run that was due has vanished");
	w->has_due_run = a->alarm.run_waits;
	if (a->ops)
		return;

	if (w->is_running && !app_is_meant_to_run(a))
		wrong(s, "an app is left stopped, although nobody has stopped it");
	if (w->is_stopped && a->wanted == APP_RUN)
		wrong(s, "a deploy has failed, and has started an app that was stopped");
	w->is_running = app_is_meant_to_run(a);
	/* If a deploy fails to start an app that has never run, that app is marked as failed. */
	w->is_stopped = !w->is_running && generation_has_served(a->generation);
}

void
check_intent(struct sim *s, const struct event *ev)
{
	/* A snapshot may be older than the last command. */
	bool is_new_master = ev->kind == EVENT_CONFIGURE && ev->configure.inherited;

	for (unsigned i = 0; i < s->apps; i++) {
		const struct app *a = core_find_app(s->core, s->names[i]);

		if (!a || a->wanted == APP_GO || is_new_master ||
		    s->core->shutdown != SHUTDOWN_NONE)
			s->intents[i] = (struct intent_watch){0};
		else
			check_app(s, ev, a, &s->intents[i]);
	}
}
