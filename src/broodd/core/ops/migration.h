/*
 * migration: the work that has to succeed before an app's new code starts. It is written as a `release`
 * command (releasecommand.h), or as an app that others come after.
 *
 * A migration gets one attempt, except at boot, when the database may be late.
 * Tools such as Alembic refuse a schema that is newer than their files. So after a rollback or a failed
 * deploy, a failure of the serving code's own migration is excused: it is reported, and holds nothing back.
 * That excuse does not cover untried variables, such as a mistyped password, while a worker is ready.
 */
#ifndef BROOD_CORE_MIGRATION_H
#define BROOD_CORE_MIGRATION_H

#include <stdbool.h>
#include <stdint.h>

struct app;
struct conf_app;
struct generation;
struct worker;

/* How the failure of a migration is handled. */
enum migration_verdict { MIGRATION_FAILS, MIGRATION_RETRIES, MIGRATION_EXCUSED };

/* Returns true if an app with these settings is a migration as soon as another one comes after it. a is
 * the app if the core has it, or NULL: a port or a report of readiness shows that it is a daemon. */
bool migration_fits(const struct app *a, const struct conf_app *conf);
/* Returns true if g makes the app a migration. It is running, done or failed, and never ready. */
bool migration_is_of(const struct app *a, const struct generation *g);
/* The same for the app's own generation. */
bool app_is_migration(const struct app *a);
/* Returns true if the worker belongs to a migration, and has given no sign of being a daemon. */
bool migration_is_worker(const struct worker *w);
/* Returns true if the app has such a worker. */
bool migration_is_running(const struct app *a);

/* The migration of g has ended. Even a failed one may have changed the schema. */
void migration_note_run(struct app *a, const struct generation *g, bool has_succeeded);
/* Returns true if g has the code that serves, and the last migration to run was in another place. */
bool migration_is_behind(const struct app *a, const struct generation *g);
/* Returns static text to append to the message about a failed migration of g; usually "". */
const char *migration_advise(const struct app *a, const struct generation *g);
/* Decides about a migration of g that has failed `attempts` times in a row, from trying_us on. Reports
 * an excuse, with `reason` as the failure. */
enum migration_verdict migration_judge(struct app *a, const struct generation *g, unsigned attempts,
    uint64_t trying_us, const char *reason);

#endif
