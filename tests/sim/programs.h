/*
 * What simulated programs do on their own: boot, report, stall and crash. A new event that a worker
 * causes is scheduled here.
 */
#ifndef BROOD_TESTS_SIM_PROGRAMS_H
#define BROOD_TESTS_SIM_PROGRAMS_H

#include "world.h"

/* Schedules the exit of process i, by signal `sig` if that is not 0, and otherwise with `code`. */
void plan_exit(struct sim *s, int i, uint64_t in_us, int code, int sig);

/* Schedules the readiness reports of process i. */
void plan_ready(struct sim *s, int i, uint64_t in_us);

/* Schedules everything that the newly spawned process i will do on its own. */
void plan_life(struct sim *s, int i);

#endif
