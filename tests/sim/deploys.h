/*
 * Rules about a deploy of several apps: its order, and that it succeeds or fails as a whole.
 */
#ifndef BROOD_TESTS_SIM_DEPLOYS_H
#define BROOD_TESTS_SIM_DEPLOYS_H

#include "world.h"

/* Call this after core_step() has taken ev, and before its actions are performed. */
void deploy_note_event(struct sim *s, const struct event *ev);
/* Call this before the action is performed. */
void deploy_note_action(struct sim *s, const struct action *a);
/* Call this at the end of a step. Judges the outcome of a deploy that has ended. */
void check_deploy(struct sim *s);

#endif
