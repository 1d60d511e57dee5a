/*
 * Rules that the state of the core must obey after every step.
 */
#ifndef BROOD_TESTS_SIM_STATE_RULES_H
#define BROOD_TESTS_SIM_STATE_RULES_H

#include "world.h"

/* Checks the core's own invariants, and the rules about each app. */
void check_world(struct sim *s);

/* Checks that no worker keeps serving after its watchdog message is overdue. */
void check_silence(struct sim *s);

#endif
