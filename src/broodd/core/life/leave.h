/*
 * leave: brings a worker to its end, step by step, each with a deadline.
 */
#ifndef BROOD_CORE_LEAVE_H
#define BROOD_CORE_LEAVE_H

#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/event.h"
#include "broodd/core/model/state.h"

struct slot;
struct worker;

/* Takes the worker from its slot and begins to stop it. with_delay: it keeps accepting for drain_delay. A worker that
 * has no process yet may be freed at once, so the caller must not use w afterwards. */
void worker_leave(struct worker *w, enum cause cause, const char *reason, bool with_delay);
/* The same for a serving worker that is known to have no connection: it gets its stop signal without draining. */
void leave_at_once(struct worker *w, enum cause cause, const char *reason);
/* Takes a serving worker from its slot, and leaves it alone until until_us (proof.h). Then it drains. */
void leave_stand_by(struct worker *w, const char *reason, uint64_t until_us);
/* Takes the worker from its slot, which goes on without it, and ends it by force. with_core: by the abort signal
 * first, else by KILL. */
void worker_abort(struct worker *w, enum cause cause, const char *reason, bool with_core);
/* Shortens the remaining steps of a worker that is leaving already. */
void worker_hurry(struct worker *w, enum shutdown_mode mode);

/* Returns true if s has to wait before it starts a worker: processes that an ended worker left
 * behind may still use an address or a file, or two workers of the app must not run at a time. */
bool leave_blocks(const struct slot *s);
/* Returns true if, because old workers stop first, no new client is served until the draining worker exits. */
bool leave_keeps_clients_waiting(const struct worker *w);

/* The functions below are for the other files of a worker's life (worker.h). */

/* Takes the worker from its place in the slot, and from the lead. */
void leave_detach(struct worker *w);
/* Takes the worker from its slot's list of leaving workers, if it is there. */
void leave_unlink(struct worker *w);
/* Frees a leaving worker that has no process, unless the master is just starting one. */
void leave_idle(struct worker *w);
/* Ends a worker that is leaving already by force, as worker_abort() does. */
void leave_abort(struct worker *w, const char *reason, bool with_core);
/* Kills the worker with its process group. */
void leave_kill(struct worker *w);
/* The worker's process has ended, and `left` processes that it started live on: they are stopped
 * like a worker. The caller has taken w from all lists of its slot; this function adds it to the
 * list of leaving workers. */
void leave_left_behind(struct worker *w, unsigned left, const char *reason);
/* The time is over in which w takes new connections, unless others go on using its socket. */
void leave_delay_over(struct worker *w);

/* EVENT_STOPPING: the worker says that it drains, as it was asked to, or on its own. */
void leave_on_stopping(struct worker *w);
/* EVENT_EMPTIED: no connection waits at the worker's socket any more. */
void leave_on_emptied(struct worker *w, const struct event *ev);
/* EVENT_QUIET: no connection has a request inside, or a worker that has closed its servers is done; or
 * the watch continues for a different reason. */
void leave_on_quiet(struct worker *w, const struct event *ev);
/* A draining worker has accepted a connection from its queue. */
void leave_on_progress(struct worker *w);
/* The time for the present step is over. */
void leave_on_deadline(struct worker *w);

#endif
