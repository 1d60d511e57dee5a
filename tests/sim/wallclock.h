/*
 * The simulated wall clock, which drives schedules and sometimes jumps.
 */
#ifndef BROOD_TESTS_SIM_WALLCLOCK_H
#define BROOD_TESTS_SIM_WALLCLOCK_H

#include "world.h"

/* Returns the virtual time of the core's next alarm, or CORE_NO_DEADLINE. */
uint64_t alarm_at(const struct sim *s);

/* Delivers EVENT_CLOCK, and checks that the jobs that were due have started. */
void tell_time(struct sim *s);

/* Suspends the machine for a while, or sets its clock, by minutes or by hours. */
void disturb_clock(struct sim *s);

#endif
