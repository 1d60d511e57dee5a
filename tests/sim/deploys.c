/*
 * Follows one deploy at a time, also across upgrades and killed masters. It stops following when a later command
 * brings another release, because the outcome then depends on both.
 */
#include "deploys.h"

#include <string.h>

#include "releases.h"

static bool
is_planned(const struct sim *s, int app)
{
	const struct app *a = core_find_app(s->core, s->names[app]);

	return a && a->ops && a->ops->step.stage != STAGE_NONE && !a->ops->next;
}

static bool
is_step(const struct sim *s, int app)
{
	const struct app *a = core_find_app(s->core, s->names[app]);

	return a && deploy_has_step(a->ops);
}

/* An app never rejects the code that has served last, and one that has not served has nothing else to run. */
static bool
may_reject(const struct app *a, const struct launch *to)
{
	return a->has_served && !(a->served && a->served->release.code == to->release.code);
}

static void
follow(struct sim *s, const struct event *ev)
{
	struct deploy_watch w = {.request = ev->request, .number = s->core->deploy.last};

	for (size_t i = 0; i < ev->configure.len; i++)
		w.to[app_index(s, ev->configure.targets[i].conf->name)] =
		    ev->configure.targets[i].launch;
	for (int i = 0; i < (int)s->apps; i++) {
		if (w.to[i] ? !is_planned(s, i) : is_step(s, i) && !is_planned(s, i))
			return;
		w.removes[i] = !w.to[i] && is_planned(s, i);
		w.adds[i] = w.to[i] && core_find_app(s->core, s->names[i])->last_number == 1;
		w.may_reject[i] =
		    w.to[i] && may_reject(core_find_app(s->core, s->names[i]), w.to[i]);
	}
	if (s->core->deploy.current == w.number && deploy_is_pending(s->core))
		s->deploy = w;
}

void
deploy_note_event(struct sim *s, const struct event *ev)
{
	bool is_new = ev->kind == EVENT_CONFIGURE && !ev->configure.inherited;

	if (is_new || has_target(ev) || ev->kind == EVENT_START || ev->kind == EVENT_RUN ||
	    ev->kind == EVENT_SHUTDOWN || ev->kind == EVENT_SCALE ||
	    (ev->kind == EVENT_ROLLBACK && s->deploy.number == 0))
		s->deploy = (struct deploy_watch){0};
	s->deploy.is_disturbed |= ev->request != 0;
	if (is_new && ev->request != 0 && !s->answered[ev->request % REQUESTS_MAX])
		follow(s, ev);
}

/* Returns true if the app has shown that its new release works, or need not show that. */
static bool
has_arrived(const struct sim *s, int app)
{
	const struct launch *l = s->deploy.to[app];
	const struct app *a = core_find_app(s->core, s->names[app]);

	return !l || !a || !a->ops || l->ready_at != 0 || l->conf.schedule.text ||
	       a->ops->step.role == ROLE_DEFERRED || a->target_len == 0 ||
	       (a->rollout.to && a->rollout.new_len == 0) || s->deploy.has_ended[app] ||
	       a->slots[0]->state == SLOT_EXITED;
}

static void
judge_spawn(struct sim *s, int app)
{
	for (char **name = s->deploy.to[app]->conf.after; name && *name; name++)
		if (app_index(s, *name) < (int)s->apps && !has_arrived(s, app_index(s, *name)))
			wrong(s, "a deploy starts an app before the one that it comes after");
}

void
deploy_note_action(struct sim *s, const struct action *a)
{
	struct deploy_watch *w = &s->deploy;
	int app = app_index(s, a->app);

	if (w->number == 0)
		return;
	if (a->kind == ACTION_REPLY && a->reply.request == w->request)
		w->reply = a->reply.code == REPLY_DONE ? 1 : -1;
	if (app < 0)
		return;
	if (a->kind == ACTION_NOTE && a->note.kind == NOTE_ROLLOUT_FAILED)
		w->is_stuck[app] |= w->went_back[app];
	w->went_back[app] |= a->kind == ACTION_VERIFY;
	w->has_ended[app] |= a->kind == ACTION_OBITUARY && a->obituary.done;
	if (a->kind == ACTION_NOTE && a->note.kind == NOTE_ROLLOUT_FAILED &&
	    (strstr(a->text, "; rolled back to the previous version") ||
	        strstr(a->text, "; restarted the previous version's command") ||
	        strstr(a->text, "; drained the canary")))
		w->is_stuck[app] = false;
	if (a->kind == ACTION_SPAWN && a->launch == w->to[app] && is_step(s, app))
		judge_spawn(s, app);
}

/* Returns how many workers of the app run the launch, or with `others` another one. */
static unsigned
count_workers(const struct app *a, const struct launch *l, bool others)
{
	unsigned n = 0;

	for (unsigned i = 0; i < a->target_len; i++)
		n += a->slots[i]->current &&
		     (a->slots[i]->current->generation->launch == l) != others;
	return n;
}

static void
judge_success(struct sim *s, const struct app *a, int app)
{
	const struct launch *to = s->deploy.to[app];

	if (s->deploy.removes[app] && a && a->wanted != APP_GO)
		wrong(s, "a deploy has succeeded, and an app that it was to remove is still there");
	if (to && a && a->rollout.to && a->rollout.to->launch == to && !to->conf.schedule.text &&
	    a->rollout.state == ROLLOUT_FORWARD && a->rollout.proved != PROVED_ALL)
		wrong(s, "a deploy has committed before one of its rollouts was complete");
	if (!to || (a && (a->ops || to->conf.schedule.text)))
		return;
	if (!a || a->generation->launch != to || count_workers(a, to, true) > 0)
		wrong(s, "a deploy has succeeded, and an app is not on the new release");
}

static void
judge_failure(struct sim *s, const struct app *a, int app)
{
	const struct launch *to = s->deploy.to[app];

	if (s->deploy.removes[app] && (!a || a->wanted == APP_GO))
		wrong(s, "a deploy has failed, and has removed an app");
	if (s->deploy.adds[app] && s->core->deploy.had_service && a && a->wanted != APP_GO &&
	    !s->deploy.is_disturbed)
		wrong(s, "a deploy has failed, and an app that it added is still there");
	if (to && s->core->deploy.had_service && s->deploy.may_reject[app])
		expect_rejection(s, a, to->release.code);
	if (to && a && s->core->deploy.had_service && !s->deploy.is_stuck[app] &&
	    count_workers(a, to, false) > 0)
		wrong(s, "a deploy has failed, and an app is silently left on the new release");
}

void
check_deploy(struct sim *s)
{
	const struct deploy_watch *w = &s->deploy;
	bool has_failed = s->core->deploy.culprit[0] != '\0';

	if (w->number == 0 || deploy_is_pending(s->core))
		return;
	if (s->core->shutdown == SHUTDOWN_NONE) {
		if (has_failed && w->reply > 0)
			wrong(s, "a deploy has failed, and the reply says that it has succeeded");
		for (int i = 0; i < (int)s->apps; i++)
			(has_failed ? judge_failure : judge_success)(
			    s, core_find_app(s->core, s->names[i]), i);
		s->cov->deploys_failed += has_failed;
		s->cov->deploys_done += !has_failed;
	}
	s->deploy = (struct deploy_watch){0};
}
