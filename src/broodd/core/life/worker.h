/*
 * worker: one process, from the wish for it to its end.
 *
 *   idle -> starting -> ready <-> stalled -> draining -> stopping -> dead
 *
 * worker.c has the states and the events that change them. Other files have the parts of this life:
 *
 *   spawn.c     idle: how the worker gets its process
 *   readiness.c starting: when it counts as ready
 *   spare.c     parked: a spare has booted, and waits between two times of starting until a slot needs it
 *   stall.c     ready and stalled: the watchdog. progress.c tells busy from hung; health.c has the checks
 *   recycle.c   ready: the limits after which another worker replaces it
 *   leave.c     draining and stopping: how it is brought to its end
 *   death.c     dead: why its process has ended, and what its slot learns
 *
 * Order of deciders: what the kernel says (the process has ended) comes first, then what the master has decided
 * (the worker leaves), then what the worker says. A worker never decides about its slot.
 */
#ifndef BROOD_CORE_WORKER_H
#define BROOD_CORE_WORKER_H

#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/event.h"
#include "broodd/core/model/state.h"

struct generation;
struct slot;
struct worker;

/* Returns a blank worker of s that core_find_worker() can find, or NULL if out of memory. */
struct worker *worker_alloc(struct slot *s, worker_id id);
/* Returns a worker of s that has asked for its process, or NULL if out of memory. back and seat say which socket it
 * gets, as in struct worker. The caller gives it its place in the slot. */
struct worker *worker_new(struct slot *s, struct generation *g, unsigned back, unsigned seat);
/* Frees a worker that no slot knows any more. */
void worker_free(struct worker *w);

/* The only function that writes the state. Returns false, and changes nothing, if names.c does not allow the step.
 * Each state has a deadline of its own, so the deadline of the state before is dropped. */
bool worker_set_state(struct worker *w, enum worker_state to, const char *reason);
/* Asks for the replacement of a ready worker, `after_us` from now. */
void worker_want_replacement(
    struct worker *w, enum cause cause, const char *reason, uint64_t after_us);

/* Has the master test the worker. PROBE_NONE ends the test that is under way. */
void worker_probe(struct worker *w, enum probe_kind kind);
/* During the last step of the gate (gatecheck.h), lets a worker with an epoll set accept from its own socket. */
void worker_join_for_check(struct worker *w);
/* Tells the worker whether it leads. */
void worker_tell_leader(struct worker *w, bool leads);
/* Lets the listen() of a worker return that has asked for permission (EVENT_ASKED). */
void worker_answer(struct worker *w);

/* Handles an event about the worker, which may be freed then. */
void worker_on_event(struct worker *w, const struct event *ev);
/* The deadline of the present state has passed. The worker may be freed. */
void worker_on_timer(struct worker *w);

#endif
