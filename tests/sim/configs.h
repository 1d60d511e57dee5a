/*
 * Random app configurations and programs. A new configuration key gets its random value here.
 */
#ifndef BROOD_TESTS_SIM_CONFIGS_H
#define BROOD_TESTS_SIM_CONFIGS_H

#include "world.h"

/* Fills *t with a new random configuration for the app. Returns false when the launches are used
 * up. */
bool fill_target(struct sim *s, struct core_target *t, const char *name);

#endif
