/*
 * Replaces the simulated master with a new one, as an upgrade or crash recovery does.
 */
#ifndef BROOD_TESTS_SIM_TAKEOVER_H
#define BROOD_TESTS_SIM_TAKEOVER_H

#include "world.h"

/* Replaces the core with a new one, seeded with `seed`. An upgrade is skipped while the core is
 * busy. If the master is `killed`, its snapshot may be slightly out of date. */
void succeed(struct sim *s, uint64_t seed, bool killed);

#endif
