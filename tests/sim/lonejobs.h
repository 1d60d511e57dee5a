/*
 * A run in which a single worker without a port is replaced while it takes its time to stop.
 */
#ifndef BROOD_TESTS_SIM_LONEJOBS_H
#define BROOD_TESTS_SIM_LONEJOBS_H

#include "world.h"

/* Starts such a program in an empty core, and reloads it once. `number` selects the story. */
void live_with_lone_job(struct sim *s, unsigned number);
/* Plans what process i of that run does. */
void lonejobs_plan_life(struct sim *s, int i);
/* Carries out the action and returns true, if it tells the first worker of that run to stop. */
bool lonejobs_perform(struct sim *s, const struct action *a);

#endif
