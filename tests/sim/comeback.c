/*
 * Breaks working programs for a while, and watches their processes. It never asks the core what has served.
 */
#include "comeback.h"

#include <signal.h>

#include "configs.h"
#include "programs.h"
#include "releases.h"
#include "step.h"
#include "takeover.h"
#include "timeline.h"

#define COMEBACK_S 300 /* for three apps in a row, each with several of the longest delays */

/* Makes a working server with no setting that asks the core to give up or to stop it. */
static void
fill_server(struct sim *s, struct core_target *t, unsigned app)
{
	struct launch *l;

	if (!fill_target(s, t, s->names[app])) {
		wrong(s, "the simulator has run out of launches");
		return;
	}
	l = t->launch;
	l->temper = TEMPER_GOOD;
	l->manner = MANNER_TAKES;
	l->conf.restart = RESTART_ALWAYS;
	l->conf.restart_limit_unset = true;
	l->conf.crash_limit = 0;
	l->conf.restart_delay_max_ms += 3000;
	l->conf.ready_timeout_ms += 5000;
	l->conf.restart_at.text = NULL; /* it would revive a slot that has given up */
	l->conf.release = NULL;
	t->workers = 1 + t->workers % 2;
	t->shared_workers = t->most_workers = 0;
}

static void
set_temper(struct sim *s, unsigned app, enum temper temper)
{
	for (unsigned i = 0; i < s->launches_len; i++)
		if (app_index(s, s->launches[i]->conf.name) == (int)app)
			s->launches[i]->temper = temper;
}

/* Takes away the database, the program or the health of most apps, and kills their workers. */
static void
begin_outage(struct sim *s)
{
	static const enum temper faults[] = {
	    TEMPER_CRASHES_AT_BOOT, TEMPER_NOT_FOUND, TEMPER_NEVER_READY, TEMPER_GOOD};

	for (unsigned app = 0; app < s->apps; app++)
		set_temper(s, app, faults[rnd(s, 4)]);
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].alive && s->procs[i].launch->temper != TEMPER_GOOD)
			plan_exit(s, i, (5 + rnd(s, 1000)) * MS, 1, chance(s, 70) ? SIGSEGV : 0);
}

static void
configure_servers(struct sim *s, bool in_outage)
{
	struct event ev = {.kind = EVENT_CONFIGURE, .request = next_request(s)};
	struct core_target targets[APPS_MAX];

	choose_code(s);
	forgive_all(s);
	for (unsigned app = 0; app < s->apps; app++) {
		fill_server(s, &targets[app], app);
		targets[app].starts = true;
		disturb(s, (int)app);
	}
	if (in_outage)
		begin_outage(s);
	ev.configure.targets = targets;
	ev.configure.len = s->apps;
	if (!s->wrong)
		step(s, &ev);
}

/* Runs until every app has had a live process that was ready, or the time is up. */
static void
await_apps(struct sim *s, bool is_up[APPS_MAX])
{
	unsigned up = 0;

	for (int second = 0; second < COMEBACK_S && up < s->apps; second++) {
		run_until(s, s->now + SEC);
		for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++) {
			if (p->alive && !p->ended && p->ever_ready &&
			    !is_up[app_index(s, p->app)]) {
				is_up[app_index(s, p->app)] = true;
				up++;
			}
		}
	}
}

/* During the outage, the master may be replaced, and the operator may try a deploy. */
static void
endure_outage(struct sim *s)
{
	run_until(s, s->now + (2 + rnd(s, 40)) * SEC);
	if (!s->ended && !s->wrong && chance(s, 30))
		succeed(s, s->rng, chance(s, 50));
	if (!s->ended && !s->wrong && chance(s, 20))
		configure_servers(s, true);
	run_until(s, s->now + (2 + rnd(s, 40)) * SEC);
	for (unsigned app = 0; app < s->apps; app++)
		set_temper(s, app, TEMPER_GOOD);
}

void
live_through_outages(struct sim *s, enum boot boot, bool served[APPS_MAX])
{
	bool is_up[APPS_MAX] = {0};
	bool may_exit = boot == BOOT_MANAGED; /* the service manager boots again */

	s->calm = true;
	core_set_boot(s->core, boot);
	configure_servers(s, boot != BOOT_NONE);
	if (boot == BOOT_NONE) {
		await_apps(s, served);
		/* A typed first start may still fail until all its workers are ready. */
		may_exit = !s->answered[s->asked % REQUESTS_MAX];
		begin_outage(s);
	}
	endure_outage(s);
	await_apps(s, is_up);
	if (may_exit && s->ended && s->exit_code != 0)
		return;
	for (unsigned app = 0; app < s->apps; app++) {
		if (served[app] && !is_up[app]) {
			say(s, "%s is still down", s->names[app]);
			wrong(s, "an app that has served does not come back");
		}
	}
}
