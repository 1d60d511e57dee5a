/*
 * One step: gives the core an event, performs its actions, and checks the outcome. Expectations
 * that compare the state before and after a step are here.
 */
#ifndef BROOD_TESTS_SIM_STEP_H
#define BROOD_TESTS_SIM_STEP_H

#include "world.h"

/* What has to hold after a step about one worker. */
struct outlook {
	const struct app *app; /* NULL: nothing */
	const struct generation *refuted; /* its rollout has to fail */
	uint64_t restart_by; /* the slot waits no longer than this; 0 = it may */
	unsigned slot;
};

/* Delivers the event at the current virtual time, sometimes with allocation failures. */
void step(struct sim *s, struct event *ev);

#endif
