/*
 * Proves that a snapshot is complete. At a random step of each run, the core is saved and restored as a
 * twin. The twin then gets the same events as the original, and must answer with the same actions and
 * deadlines, and end in the same state.
 */
#ifndef BROOD_TESTS_SIM_TWIN_H
#define BROOD_TESTS_SIM_TWIN_H

#include "world.h"

/* Call this after the core has taken ev and left its actions in s->actions. was_short: an allocation failed
 * in that step, which the twin cannot reproduce. */
void twin_follow(struct sim *s, const struct event *ev, bool was_short);

/* Frees the twin, if there is one. */
void twin_drop(struct sim *s);

#endif
