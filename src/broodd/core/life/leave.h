/*
 * leave: drains and stops a worker in steps, each of which has a deadline.
 */
#ifndef BROOD_CORE_LEAVE_H
#define BROOD_CORE_LEAVE_H

#include <stdint.h>

#include "broodd/core/event.h"
#include "broodd/core/model/state.h"

struct slot;
struct worker;

/* Removes the worker from its slot, and begins to stop it. With with_delay, it keeps
 * accepting for drain_delay. A worker that has no process yet may be freed at once, so
 * the caller must not use w afterward. */
void worker_leave(struct worker *w, enum cause cause, const char *reason, bool with_delay);
/* The same for a serving worker that is known to have no connection: it gets its stop signal without draining. */
void leave_at_once(struct worker *w, enum cause cause, const char *reason);
/* Removes a serving worker from its slot, and keeps it on standby until until_us
 * (proof.h). Then it drains. */
void leave_stand_by(struct worker *w, const char *reason, uint64_t until_us);
/* Removes the worker from its slot, kills it, and reports its death to the slot at once. With
 * with_core, it gets abort_signal before SIGKILL. */
void worker_abort(struct worker *w, enum cause cause, const char *reason, bool with_core);
/* Shortens the remaining steps of a worker that is already draining or stopping. */
void worker_hurry(struct worker *w, enum shutdown_mode mode);

/* Returns true if s must wait before it starts a worker. Either an old worker's leftover processes
 * may still be using an address or a file, or the app must not run two workers at once. */
bool leave_blocks(const struct slot *s);
/* Returns true if, because old workers stop first, no new client is served until the draining worker exits. */
bool leave_keeps_clients_waiting(const struct worker *w);

/* The functions below are only for the files that worker.h lists. */

/* Removes the worker from its slot's `current` or `next`, and ends its leadership. */
void leave_detach(struct worker *w);
/* Removes the worker from its slot's list of leaving workers, if it is there. */
void leave_unlink(struct worker *w);
/* Frees a leaving worker that has no process, unless ACTION_SPAWN is still pending for it. */
void leave_idle(struct worker *w);
/* Like worker_abort(), for a worker that has already left its slot. */
void leave_abort(struct worker *w, const char *reason, bool with_core);
/* Kills the worker with its process group. */
void leave_kill(struct worker *w);
/* The worker's process has exited, and has left `left` processes running. Stops them as it would a worker.
 * The caller has removed w from all lists of its slot, and this adds it to the leaving workers. */
void leave_left_behind(struct worker *w, unsigned left, const char *reason);
/* Ends the step LEAVE_DELAY, unless the worker must keep serving for the others on its socket (pair.c). */
void leave_delay_over(struct worker *w);

/* EVENT_STOPPING: the worker says that it is draining, on request or on its own. */
void leave_on_stopping(struct worker *w);
/* EVENT_EMPTIED: the worker's accept queue is empty. */
void leave_on_emptied(struct worker *w, const struct event *ev);
/* EVENT_QUIET: no request is in flight, or a worker that has closed its servers is done. The event
 * may also just say that the watch now continues for another reason. */
void leave_on_quiet(struct worker *w, const struct event *ev);
/* A draining worker has accepted a connection from its queue. */
void leave_on_progress(struct worker *w);
/* The deadline of the current step has passed. */
void leave_on_deadline(struct worker *w);

#endif
