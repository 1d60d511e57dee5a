/*
 * The simulator's own record of what happened, kept independently of the core. The rules compare
 * the core's decisions with it.
 */
#ifndef BROOD_TESTS_SIM_OBSERVER_H
#define BROOD_TESTS_SIM_OBSERVER_H

#include "world.h"

/* Before a step: records which jobs have ended, and whether this event ends one. */
void note_jobs(struct sim *s, const struct event *ev);

/* Resets the record of a slot's job when the action begins a rollout or stops the slot. */
void forget_runs(struct sim *s, const struct action *a);

/* Returns true if the app accepted clients while the worker was ready. */
bool has_served(struct sim *s, const struct worker *w);

/* Before EVENT_EXITED: marks the process as ended, and checks restart_limit and crash_limit. */
void note_death(struct sim *s, const struct event *ev);

/* Resets the restart record of a slot that the action starts regardless of its back-off. */
void forgive_started(struct sim *s, const struct action *a);

/* After EVENT_ASKED: resets the restart record of a spare that is now parked. */
void note_parked(struct sim *s, worker_id worker);

/* Records the drain progress that the event reports. */
void note_watched(struct sim *s, const struct event *ev);

/* Records a watchdog message. */
void note_word(struct sim *s, const struct event *ev);

/* Extends the watchdog deadlines by the time that the master was suspended. */
void forgive_silence(struct sim *s);

/* Records that a worker called listen(), or closed its channel. */
void note_listen(struct sim *s, const struct event *ev);

/* Redirects the output as the master does before a reload. `accepted` is false if the core
 * refused the event. */
void direct_output(struct sim *s, const struct event *ev, bool accepted);

#endif
