/*
 * Random runs almost never have a scheduled job that is waiting for a migration when a deploy fails.
 */
#include "overlap.h"

#include "configs.h"
#include "releases.h"
#include "step.h"
#include "timeline.h"

enum { MIGRATION, JOB, SERVER };

#define ROUNDS    3
#define PERIOD_S  2
#define SETTLED_S 60

static void
fill_app(struct sim *s, struct core_target *t, unsigned app, enum intent intent)
{
	static char *first[] = {(char *)"web", NULL};
	struct launch *l = fill_server(s, t, app);

	t->intent = l->intent = intent;
	t->canary = 0;
	l->conf.autostart = true;
	l->conf.after = app == MIGRATION ? NULL : first;
	if (app != SERVER)
		make_migration(s, t);
	if (app != JOB)
		return;
	l->conf.schedule.text = (char *)"every";
	l->conf.schedule.cron.every_s = PERIOD_S;
	l->conf.probe_path = NULL;
	l->conf.balance = BALANCE_EVEN;
	l->conf.overlap = OVERLAP_SKIP;
}

static void
send_command(struct sim *s, struct event *ev)
{
	if (s->ended || s->wrong)
		return;
	forgive_all(s);
	for (unsigned app = 0; app < s->apps; app++)
		disturb(s, (int)app);
	ev->request = next_request(s);
	step(s, ev);
}

static void
deploy(struct sim *s)
{
	struct core_target targets[APPS_MAX];
	struct event ev = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = targets, .len = s->apps}};

	for (unsigned app = 0; app < s->apps; app++) {
		fill_app(s, &targets[app], app, INTENT_DEPLOY_ALL);
		targets[app].starts = true;
	}
	send_command(s, &ev);
}

static void
restart(struct sim *s, unsigned app)
{
	struct event ev = {.kind = EVENT_RESTART, .app = s->names[app]};

	fill_app(s, &ev.target, app, INTENT_DEPLOY);
	send_command(s, &ev);
}

static void
overlap_once(struct sim *s)
{
	bool stops_job = chance(s, 20);

	s->faults[MIGRATION] = TEMPER_GOOD;
	if (stops_job) {
		send_command(s, &(struct event){.kind = EVENT_STOP, .app = s->names[JOB]});
		run_until(s, s->now + 20 * SEC);
	}
	for (unsigned app = 0; app < s->apps; app++)
		if (app != JOB || !stops_job)
			restart(s, app);
	run_until(s, s->now + rnd(s, 3000) * MS);
	if (chance(s, 80))
		s->faults[MIGRATION] = TEMPER_CRASHES_AT_BOOT;
	for (unsigned n = 1 + rnd(s, 2); n > 0; n--) {
		choose_code(s);
		deploy(s);
		run_until(s, s->now + rnd(s, 3000) * MS);
	}
	run_until(s, s->now + SETTLED_S * SEC);
}

void
live_through_overlaps(struct sim *s)
{
	s->calm = s->is_quiet = s->is_scripted = true;
	s->apps = chance(s, 50) ? JOB + 1 : SERVER + 1;
	s->steered[SERVER] = chance(s, 65);
	choose_code(s);
	deploy(s);
	run_until(s, s->now + SETTLED_S * SEC);
	for (unsigned i = 0; i < ROUNDS && !s->ended && !s->wrong; i++)
		overlap_once(s);
}
