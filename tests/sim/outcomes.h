/*
 * Rules about what an operator is told.
 */
#ifndef BROOD_TESTS_SIM_OUTCOMES_H
#define BROOD_TESTS_SIM_OUTCOMES_H

#include "world.h"

/* Takes each event before the core does. */
void outcomes_before_step(struct sim *s, const struct event *ev);
/* Takes each action of a step, in order. */
void outcomes_note_action(struct sim *s, const struct action *a);

#endif
