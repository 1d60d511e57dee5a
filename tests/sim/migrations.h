/*
 * The rules about migrations, whether written as a release command or as an app that others come after.
 */
#ifndef BROOD_TESTS_SIM_MIGRATIONS_H
#define BROOD_TESTS_SIM_MIGRATIONS_H

#include "world.h"

void migrations_before_step(struct sim *s, const struct event *ev);
void migrations_note_action(struct sim *s, const struct action *a);
void check_migrations(struct sim *s);

/* Returns true if the process may run without ever becoming ready, because an app waits for its exit. */
bool may_be_migration(const struct sim *s, const struct proc *p);

#endif
