/*
 * migration: the work that has to succeed before an app's new code starts. It is written as a `release`
 * command, or as an app that others come after. The manuals call both a step.
 */
#ifndef BROOD_CORE_MIGRATION_H
#define BROOD_CORE_MIGRATION_H

#include <stdbool.h>

struct app;
struct conf_app;

/* Returns true if an app with these settings is a migration as soon as another one comes after it. a is
 * the app if the core has it, or NULL: a port or a report of readiness shows that it is a daemon. */
bool migration_fits(const struct app *a, const struct conf_app *conf);
/* Returns true if the app is a migration. It is running, done or failed, and never ready. */
bool app_is_migration(const struct app *a);

#endif
