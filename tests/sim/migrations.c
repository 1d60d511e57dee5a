/*
 * A migration is never ready, and nothing that depends on it runs meanwhile. A saved instance retries it, and only
 * the code that has served is excused when it fails.
 */
#include "migrations.h"

#include <string.h>

#include "broodd/core/deploy.h"
#include "broodd/core/deployorder.h"
#include "broodd/core/evidence.h"

static bool
has_follower(const struct sim *s, const struct app *first)
{
	for (const struct app *a = s->core->apps; a; a = a->next)
		for (char **name = a->generation ? a->generation->conf->after : NULL; name && *name;
		     name++)
			if (strcmp(*name, first->name) == 0)
				return true;
	return false;
}

/* Returns true for a process that only does its work and ends, and that another app comes after. */
static bool
is_migration(const struct sim *s, const struct worker *w)
{
	const struct launch *l = w ? w->generation->launch : NULL;

	return l && l->temper == TEMPER_WORKS && l->adhoc && l->manner == MANNER_JOB &&
	       conf_app_runs_once(&l->conf) && w->shown.signs == 0 && !w->shown.listens &&
	       !w->shown.takes && !w->has_epollset && !w->speaks && w->app->kind != KIND_SHARES &&
	       w->app->kind != KIND_BINDS && !(w->app->slots[0]->evidence & EVIDENCE_REPORT) &&
	       has_follower(s, w->app);
}

void
migrations_before_step(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);

	for (unsigned i = 0; i < s->apps; i++) {
		const struct app *a = core_find_app(s->core, s->names[i]);
		struct migration_watch *m = &s->migrations[i];
		struct launch *l = a && a->release.of ? a->release.of->launch : NULL;

		*m = (struct migration_watch){
		    .served = a && a->served ? a->served->release.code : UINT64_MAX,
		    .worker = is_migration(s, w) ? w->id : 0};
		if (!a || !l || ev->kind != EVENT_COMMAND_ENDED || ev->command_ended.ok ||
		    strcmp(ev->app, a->name) != 0 || a->release.given_up)
			continue;
		m->failed = l;
		m->must_retry = l->retries && l->ready_at == 0 && ++l->failures == 1 && a->ops &&
		                !a->ops->next && a->generation->launch == l &&
		                a->generation->retries;
	}
}

static void
judge_excuse(struct sim *s, const struct app *a, const struct migration_watch *m)
{
	if (a->migrated == m->served || (m->failed && m->failed->release.code != m->served))
		wrong(s, "a failed migration is excused although no newer one has run");
	if (m->failed)
		m->failed->released = true;
}

/* A scheduled job would use a schema that is only half migrated. */
static void
judge_job(struct sim *s, const struct app *job)
{
	if (!step_of(job) || job->ops->running || !schedule_is_set(job->generation))
		return;
	for (unsigned i = 0; i < s->apps; i++) {
		const struct app *a = core_find_app(s->core, s->names[i]);

		if (a && step_of(a) && s->commands[i].of && a->release.of)
			wrong(s, "a scheduled job runs during the migration of its deploy");
	}
}

void
migrations_note_action(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	const struct worker *w = core_find_worker(s->core, a->worker);

	if (!app)
		return;
	if (a->kind == ACTION_NOTE && a->note.kind == NOTE_STEP_EXCUSED)
		judge_excuse(s, app, &s->migrations[app_index(s, a->app)]);
	if (a->kind == ACTION_NOTE && a->note.kind == NOTE_READY_ASSUMED &&
	    a->worker == s->migrations[app_index(s, a->app)].worker)
		wrong(s, "a running migration counts as ready");
	if (a->kind == ACTION_SIGNAL && w && w->cause == CAUSE_READY_TIMEOUT &&
	    s->event == EVENT_SAMPLED && a->worker == s->migrations[app_index(s, a->app)].worker)
		wrong(s, "a running migration is stopped for not being ready");
	if (a->kind == ACTION_SPAWN && w && w->spawn.failures == 0 && w->slot->since_us == s->now &&
	    strcmp(w->slot->reason, "scheduled run") == 0)
		judge_job(s, app);
}

void
check_migrations(struct sim *s)
{
	for (unsigned i = 0; i < s->apps; i++) {
		const struct app *a = core_find_app(s->core, s->names[i]);
		const struct migration_watch *m = &s->migrations[i];
		bool is_retried = a && m->failed && timer_is_armed(&a->release.timer);

		if (is_retried && !m->failed->retries)
			wrong(s, "a migration gets a second attempt in a deploy");
		if (a && m->failed && m->must_retry && !is_retried && !m->failed->released &&
		    s->core->shutdown == SHUTDOWN_NONE)
			wrong(
			    s, "a saved instance gives up after the first failure of a migration");
		s->cov->migrations_retried += is_retried;
	}
}
