/*
 * schedule: starts jobs and restarts at the times of the keys `schedule` and `restart_at`.
 */
#ifndef BROOD_CORE_SCHEDULE_H
#define BROOD_CORE_SCHEDULE_H

#include <stdbool.h>

struct app;
struct core;
struct event;

/* EVENT_CLOCK: finds what is due, and the next times of all apps. */
void schedule_on_clock(struct core *c, const struct event *ev);
/* The `timeout` of a run may be over: ends the workers that have run for too long. */
void schedule_on_timeout(struct app *a);
/* The app is being stopped. A job with `schedule = @reboot` runs again when it is started. */
void schedule_on_rest(struct app *a);
/* Returns true if a worker of the app lives or waits for its next try. */
bool schedule_runs(const struct app *a);
/* Starts a run. Where a slot is still busy with an earlier one, it takes an extra slot. */
void schedule_run(struct app *a, const char *reason);
/* Begins what is due, as far as it can begin now. */
void schedule_advance(struct app *a);

#endif
