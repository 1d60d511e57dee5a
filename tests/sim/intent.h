/*
 * intent: only an operator decides whether an app runs, however commands overlap and fail.
 */
#ifndef BROOD_TESTS_SIM_INTENT_H
#define BROOD_TESTS_SIM_INTENT_H

#include "world.h"

/* Call this after each step, with its event. */
void check_intent(struct sim *s, const struct event *ev);

#endif
