/*
 * schedule: starts jobs and restarts at the times of the keys `schedule` and `restart_at`.
 */
#ifndef BROOD_CORE_SCHEDULE_H
#define BROOD_CORE_SCHEDULE_H

struct app;
struct core;
struct event;

/* EVENT_CLOCK: starts what is due, and computes each app's next time. */
void schedule_on_clock(struct core *c, const struct event *ev);
/* Stops the workers that have run for longer than `timeout`. */
void schedule_on_timeout(struct app *a);
/* The app is being stopped. A job with `schedule = @reboot` runs again when it is started. */
void schedule_on_rest(struct app *a);
/* Returns true if a run is in progress: some worker is still alive, or is waiting to be retried. */
bool schedule_runs(const struct app *a);
/* Starts a run. If a slot is still busy with an earlier run, this uses an extra slot. */
void schedule_run(struct app *a, const char *reason);
/* Starts the run or the restart that is due, if it can start now. */
void schedule_advance(struct app *a);

#endif
