/*
 * A rollout in which the later workers fail to start, and the first one dies before, between or after them.
 */
#ifndef BROOD_TESTS_SIM_LATEFAILURE_H
#define BROOD_TESTS_SIM_LATEFAILURE_H

#include "world.h"

/* Starts one server in an empty core, and reloads it. Only the first slot may lose its old worker. */
void live_through_late_failure(struct sim *s);

#endif
