/*
 * The simulator's main loop, which advances virtual time and delivers whatever is due.
 */
#ifndef BROOD_TESTS_SIM_TIMELINE_H
#define BROOD_TESTS_SIM_TIMELINE_H

#include "world.h"

/* Runs until the given virtual time, the master's exit, or the first failure. */
void run_until(struct sim *s, uint64_t until);

#endif
