/*
 * worker: one process, from the request to fork it until it has exited.
 *
 *   idle -> starting -> ready <-> stalled -> draining -> stopping -> dead
 *
 * worker.c changes the state and dispatches the events. Each phase has its own file:
 *
 *   spawn.c      idle: forking the process
 *   readiness.c  starting: deciding when it is ready
 *   spare.c      parked: a spare that has booted, and waits until a slot needs it
 *   stall.c      ready and stalled: the watchdog; see also progress.c and health.c
 *   recycle.c    ready: the limits for which it is replaced
 *   leave.c      draining and stopping
 *   death.c      dead: why its process exited, and what its slot is told
 *
 * If inputs conflict, the kernel wins (the process has exited), then the master's decision (the
 * worker must stop), and last what the worker says. A worker never decides anything for its slot.
 */
#ifndef BROOD_CORE_WORKER_H
#define BROOD_CORE_WORKER_H

#include <stdint.h>

#include "broodd/core/event.h"
#include "broodd/core/model/state.h"

struct generation;
struct slot;
struct worker;

/* Returns a blank worker of s that core_find_worker() can find, or NULL if out of memory. */
struct worker *worker_alloc(struct slot *s, worker_id id);
/* Creates a worker for s and requests its process. Returns NULL if out of memory. `back` and `seat`
 * choose its socket, as in struct worker. The caller must make it the slot's `current` or `next`. */
struct worker *worker_new(struct slot *s, struct generation *g, unsigned back, unsigned seat);
/* Frees a worker that is no longer in any slot. */
void worker_free(struct worker *w);

/* The only function that writes the state. Returns false, and changes nothing, if names.c does not
 * allow the transition. It drops the old state's deadline, because each state sets its own. */
bool worker_set_state(struct worker *w, enum worker_state to, const char *reason);
/* Returns true if w is its slot's worker, and can keep running while a replacement starts. */
bool worker_can_overlap(const struct worker *w);
/* Asks for the replacement of a ready worker, `after_us` from now. */
void worker_want_replacement(
    struct worker *w, enum cause cause, const char *reason, uint64_t after_us);

/* Asks the master to test the worker. PROBE_NONE cancels the test in progress. */
void worker_probe(struct worker *w, enum probe_kind kind);
/* During the last step of the gate (gatecheck.h), lets a worker with an epoll set accept from its own socket. */
void worker_join_for_check(struct worker *w);
/* Tells the worker whether it is the leader. */
void worker_tell_leader(struct worker *w, bool leads);
/* Lets the worker's pending listen() return (EVENT_ASKED). */
void worker_answer(struct worker *w);

/* Handles an event about the worker. This may free the worker. */
void worker_on_event(struct worker *w, const struct event *ev);
/* The deadline of the current state has passed. This may free the worker. */
void worker_on_timer(struct worker *w);

#endif
