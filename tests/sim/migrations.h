/*
 * The rules about migrations, whether written as a release command or as an app that others come after.
 */
#ifndef BROOD_TESTS_SIM_MIGRATIONS_H
#define BROOD_TESTS_SIM_MIGRATIONS_H

#include "world.h"

void migrations_before_step(struct sim *s, const struct event *ev);
void migrations_note_action(struct sim *s, const struct action *a);
void check_migrations(struct sim *s);

#endif
