/*
 * Simulated HTTP responses, and the rules about rollouts that are judged by their 5xx rate, or by
 * unhandled rejections.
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

/* Returns a worker that has to keep standing by in this step, because its successor is stuck; or 0. */
worker_id find_needed_standby(const struct sim *s, const struct event *ev);

/* Checks after the step that this worker is still standing by, or has its slot back. */
void check_standby(struct sim *s, worker_id worker);

#endif
