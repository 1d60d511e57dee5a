/*
 * stall: moves a worker into and out of WORKER_STALLED, and runs the watchdog.
 */
#ifndef BROOD_CORE_STALL_H
#define BROOD_CORE_STALL_H

#include <stddef.h>
#include <stdint.h>

struct app;
struct core;
struct event;
struct queue_sample;
struct worker;

/* Starts the watchdog and the health probes of a worker that begins to serve. */
void stall_begin(struct worker *w);
/* Asks a new master to keep watching a ready worker that was restored from a snapshot. */
void stall_resume(struct worker *w);
/* Stops the watchdog and the health probes of a worker that is no longer serving. */
void stall_end(struct worker *w);

/* Marks the worker as stalled. New connections then avoid it, and the watchdog's time runs.
 * `silent` means that it has missed a ping; otherwise it has left a connection waiting. */
void stall_mark(struct worker *w, bool silent, const char *reason);
/* Returns true if the worker is stalled, and accepting a test connection would end that. */
bool stall_awaits_accept(const struct worker *w);
/* Restarts the clock of such a stall, or ends the stall if it was logged. */
void stall_on_progress(struct worker *w);
/* Sends such a worker a test connection if the sample of its queue calls for one. */
void stall_on_sample(struct worker *w, const struct queue_sample *q);
/* Gives all workers gap_us more time, because the master was suspended for that long, and
 * could not hear them. */
void stall_forgive(struct core *c, uint64_t gap_us);

/* EVENT_ALIVE: the worker has answered a ping or, with `unasked`, sent a heartbeat. */
void stall_on_alive(struct worker *w, bool unasked);
/* EVENT_INTERVAL: the worker will send a heartbeat at least every `us` microseconds;
 * 0 = no more heartbeats. */
void stall_on_interval(struct worker *w, uint64_t us);
/* EVENT_TRIGGER: a serving worker asks to be aborted. */
void stall_on_trigger(struct worker *w, const char *reason);
/* EVENT_ATTACHED: suspends the watchdog and the health checks, or lets them start over. */
void stall_on_attached(struct worker *w, bool is_attached);
/* EVENT_BLOCKED: the event loop of the worker is blocked, or is running again. */
void stall_on_blocked(struct worker *w, bool is_blocked);
/* EVENT_BUSY: the worker has used the CPU time that ACTION_BUSY named, so this sends it a
 * test connection. */
void stall_on_busy(struct worker *w);
/* EVENT_PROBED, for a worker that serves. */
void stall_on_probed(struct worker *w, const struct event *ev);
/* The timer `check` of a worker is due. */
void stall_on_check(struct worker *w);

#endif
