/*
 * Rules for the way from a worker's start to its readiness, and for the release that it runs.
 */
#ifndef BROOD_TESTS_SIM_GATE_H
#define BROOD_TESTS_SIM_GATE_H

#include "world.h"

/* Decides for how long the new process i loads, and how much of a CPU it gets meanwhile. */
void plan_loading(struct sim *s, int i);
/* Answers ACTION_SAMPLE. */
void on_sample(struct sim *s, const struct action *a);
/* Checks an ACTION_TRANSITION to WORKER_READY against what the process has really done. */
void judge_gate(struct sim *s, const struct action *a);
/* Checks that no client is steered to a worker that has yet to pass its check. */
void check_gate(struct sim *s, const struct app *a);

/* Sometimes moves the app's link before an EVENT_EXITED, as a deploy script does. */
void move_link(struct sim *s, const struct event *ev);
/* Notes which release the event has to lead to. Call this before the step. */
void expect_release(struct sim *s, const struct event *ev);
/* Checks that expectation after the step. */
void judge_release(struct sim *s);

#endif
