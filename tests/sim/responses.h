/*
 * Simulated HTTP responses, and the rules about rollouts that are judged by their 5xx rate.
 */
#ifndef BROOD_TESTS_SIM_RESPONSES_H
#define BROOD_TESTS_SIM_RESPONSES_H

#include "world.h"

/* Schedules the next report of process i, if workers report their responses in this run. */
void plan_responses(struct sim *s, int i);

/* Simulates a second of traffic at process i, and delivers EVENT_REQUESTS. */
void report_responses(struct sim *s, int i);

/* Follows the start and the failure of rollouts in an ACTION_NOTE. */
void judge_responses(struct sim *s, const struct action *a);

#endif
