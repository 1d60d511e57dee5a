/*
 * placeholders: apps that the master cannot prepare at boot, for as long as their program is missing (comeback.c).
 */
#ifndef BROOD_TESTS_SIM_PLACEHOLDERS_H
#define BROOD_TESTS_SIM_PLACEHOLDERS_H

#include "world.h"

/* Turns a target that has just been filled into a placeholder. */
void placeholder_make(struct core_target *t);
/* Takes each action of a step. Answers ACTION_PREPARE, and checks that a placeholder starts no process. */
void placeholders_note_action(struct sim *s, const struct action *a);
/* Takes each event before the core does, and fills in the outcome of an EVENT_PREPARED. */
void placeholders_before_step(struct sim *s, struct event *ev);

#endif
