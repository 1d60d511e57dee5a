/*
 * Clients of apps with idle_stop, the master's samples of them, and the rules for sleeping.
 */
#ifndef BROOD_TESTS_SIM_CLIENTS_H
#define BROOD_TESTS_SIM_CLIENTS_H

#include "world.h"

/* Schedules a few clients for each app. */
void plan_clients(struct sim *s);
/* Performs ACTION_ACTIVITY. */
void on_activity_action(struct sim *s, const struct action *a);
/* Delivers a scheduled EVENT_ACTIVITY, which is a sample or the arrival of a client. */
void deliver_activity(struct sim *s, struct event *ev);
/* Checks the rules after a step for ev. */
void check_sleep(struct sim *s, const struct event *ev);

#endif
