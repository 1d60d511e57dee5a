/*
 * machine: a machine with little memory, and the rules for a rollout on it.
 */
#ifndef SIM_MACHINE_H
#define SIM_MACHINE_H

#include "world.h"

/* Performs ACTION_WEIGH. */
void machine_weigh(struct sim *s, const struct action *a);
/* Performs ACTION_OOM_SCORE. */
void machine_set_score(struct sim *s, const struct action *a);
/* Call this after the actions of ev have been performed. */
void check_machine(struct sim *s, const struct event *ev);

#endif
