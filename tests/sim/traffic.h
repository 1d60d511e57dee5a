/*
 * Simulated load: connections in the accept queues, and the memory that workers use.
 */
#ifndef BROOD_TESTS_SIM_TRAFFIC_H
#define BROOD_TESTS_SIM_TRAFFIC_H

#include "world.h"

/* Simulates a millisecond of the app's traffic, and delivers EVENT_QUEUES. */
void look_at_queues(struct sim *s, const char *name);

/* Delivers EVENT_MEMORY. Most workers use little memory, and some too much. */
void tell_memory(struct sim *s);

/* Schedules a burst of traffic for some of the apps. */
void begin_traffic(struct sim *s);

#endif
