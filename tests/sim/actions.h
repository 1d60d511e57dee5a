/*
 * The simulated master and kernel, which carry out the core's actions and schedule the results. A
 * new action is handled here.
 */
#ifndef BROOD_TESTS_SIM_ACTIONS_H
#define BROOD_TESTS_SIM_ACTIONS_H

#include "world.h"

/* Records the end of a release command. Returns false if the command has already ended. */
bool take_command_end(struct sim *s, const struct event *ev);

/* Carries out one action, checks it, and schedules the events that result from it. */
void perform_action(struct sim *s, const struct action *a);

#endif
