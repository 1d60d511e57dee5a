/*
 * The simulated operator, who sends random commands and configurations.
 */
#include "operator.h"

#include <signal.h>
#include <string.h>

#include "configs.h"
#include "releases.h"
#include "step.h"

/* Returns true if the configuration keeps the app as it runs, as `brood apply` does. */
static bool
is_kept(struct sim *s, unsigned app)
{
	const struct app *a = core_find_app(s->core, s->names[app]);

	for (const struct op *op = a ? a->ops : NULL; op; op = op->next)
		if (op->kind == OP_REMOVE || op->step.adds)
			return false;
	return a && a->wanted != APP_GO && a->doomed == 0 && chance(s, 20);
}

void
configure(struct sim *s)
{
	struct core_target targets[APPS_MAX];
	struct app_past past[APPS_MAX];
	const char *kept[APPS_MAX];
	unsigned numbers[APPS_MAX] = {0};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = next_request(s)};
	size_t n = 0;

	choose_code(s);
	for (unsigned i = 0; i < s->apps; i++) {
		if (is_kept(s, i)) {
			numbers[i] = core_find_app(s->core, s->names[i])->last_number;
			kept[ev.configure.kept_len++] = s->names[i];
		} else if (chance(s, 85) || (n == 0 && i + 1 == s->apps)) {
			if (!fill_target(s, &targets[n], s->names[i]))
				continue;
			targets[n].rests = s->rare && rnd_aside(s, 4) == 0;
			targets[n].starts = s->deploys && !targets[n].rests && chance(s, 50);
			targets[n].stops_first = s->stops_first && targets[n].workers == 1;
			((struct launch *)targets[n].launch)->stops_first = targets[n].stops_first;
			n++;
		}
	}
	ev.configure.targets = targets;
	ev.configure.len = n;
	ev.configure.kept = kept;
	if (s->is_saved && ev.request == 1)
		recall_releases(s, &ev, targets, past);
	step(s, &ev);
	for (size_t i = 0; i < ev.configure.kept_len && !s->ended; i++) {
		const struct app *a = core_find_app(s->core, kept[i]);

		if (!a || a->wanted == APP_GO || a->last_number != numbers[app_index(s, kept[i])])
			wrong(s, "a configuration changes an app that it keeps");
	}
}

void
operate(struct sim *s)
{
	static const enum event_kind kinds[] = {EVENT_RELOAD, EVENT_RELOAD, EVENT_RELOAD,
	    EVENT_RESTART, EVENT_START, EVENT_STOP, EVENT_SCALE, EVENT_SCALE, EVENT_KILL,
	    EVENT_KILL, EVENT_SIGNAL, EVENT_DRAIN, EVENT_RESUME, EVENT_RUN, EVENT_ROLLBACK};
	struct event ev = {.kind = kinds[rnd(s, s->answers && chance(s, 60) ? 3 : 15)]};
	bool goes_back = s->rolls_back && rnd_aside(s, 3) == 0;

	if (goes_back)
		ev.kind = EVENT_ROLLBACK;
	forgive_all(s);
	for (unsigned i = 0; i < APPS_MAX; i++)
		if (ev.kind != EVENT_RELOAD)
			disturb(s, (int)i);
	if (!goes_back && chance(s, s->deploys ? 65 : 25)) {
		configure(s);
		return;
	}
	choose_code(s);
	ev.app = chance(s, 98) ? s->names[rnd(s, s->apps)] : "nobody";
	switch (ev.kind) {
	case EVENT_RELOAD:
	case EVENT_RESTART:
		if (!fill_target(s, &ev.target, ev.app))
			return;
		break;
	case EVENT_START:
		if (rnd_aside(s, 3) > 0 && !fill_target(s, &ev.target, ev.app))
			return;
		break;
	case EVENT_STOP:
	case EVENT_ROLLBACK:
		if (ev.kind == EVENT_STOP) {
			ev.stop.apps = s->names;
			ev.stop.len = s->apps;
		}
		if (s->deploys && chance(s, 60))
			ev.app = NULL;
		break;
	case EVENT_SCALE:
		ev.scale.workers = rnd(s, 7);
		break;
	case EVENT_KILL:
		ev.kill.slot = rnd(s, 8);
		ev.kill.signal = chance(s, 50) ? SIGKILL : SIGTERM;
		break;
	case EVENT_SIGNAL:
		ev.signal.signal = SIGTERM;
		break;
	case EVENT_DRAIN:
	case EVENT_RESUME:
		ev.drain.slot = chance(s, 50) ? -1 : (int)rnd(s, 5);
		if (chance(s, 20))
			ev.app = NULL;
		break;
	default:
		break;
	}
	if (ev.kind == EVENT_RUN)
		memset(s->time_run, 0, sizeof(s->time_run));
	ev.request = next_request(s);
	step(s, &ev);
	if (ev.kind == EVENT_RUN)
		memset(s->time_run, 0, sizeof(s->time_run));
}

void
operate_in_a_hurry(struct sim *s)
{
	for (unsigned n = rnd_aside(s, 30); n > 0 && !s->ended && !s->wrong; n--)
		operate(s);
}
