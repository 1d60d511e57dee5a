/*
 * slot: a position of an app, and the worker that serves it.
 *
 *            start            ready
 *   resting -------> starting -----> serving
 *      ^               |  ^             |
 *      | rest          v  | start       v
 *      +--------- backoff, failed, exited
 *
 * An idle app takes its slots from serving to sleeping, and from there to starting (sleep.h).
 *
 * A slot is serving while its current worker is ready, and starting while that is idle or starting. In the other
 * states it has none. A replacement (next) exists only beside a ready current worker, or beside a spare that took
 * its place.
 */
#ifndef BROOD_CORE_SLOT_H
#define BROOD_CORE_SLOT_H

#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/model/state.h"

struct app;
struct core;
struct generation;
struct slot;
struct worker;

/* The only function that writes the state. It refuses steps that names.c does not allow. */
void slot_set_state(struct slot *s, enum slot_state to, const char *reason);
/* Sets what the next worker runs, and forgets earlier deaths. */
void slot_set_generation(struct slot *s, struct generation *g);
/* The same within a rollout: the slot remembers what it ran before, for the way back. A slot on the way back has
 * arrived. */
void slot_adopt(struct slot *s, struct generation *g);
/* Adds a transition of the slot or of its worker w to the history that `brood why` shows. */
void slot_remember(struct slot *s, bool of_worker, int from, int to, const struct worker *w,
    enum cause cause, const char *reason);

/* Chooses the socket of the next worker. An old worker may still read its own one to the end. */
void slot_pick_seat(struct slot *s);
/* Returns true if a worker of g starts on the seat where clients do not wait: it may accept connections before it is
 * ready, and the master can move the waiting clients to it afterward. */
bool slot_starts_aside(const struct slot *s, const struct generation *g);
/* Returns true if clients can wait at the slot's seat for a worker of g: no old worker would accept them, and the new
 * one would not before it is ready. */
bool slot_can_queue(const struct slot *s, const struct generation *g);
/* Returns the seat of the slot's next worker. Call slot_pick_seat() first. */
unsigned slot_starting_seat(const struct slot *s);
/* Starts a worker of the slot's generation now. */
void slot_start(struct slot *s, const char *reason);
/* Tells the slot's workers to leave, and starts one of generation g as soon as that is allowed: for
 * slots that do not serve, and for programs that run only once. */
void slot_start_over(struct slot *s, struct generation *g, enum cause cause, const char *reason);
/* Starts a replacement of generation g while the current worker serves. Returns false if out of
 * memory. */
bool slot_replace(struct slot *s, struct generation *g);
/* Lets the slot wait for delay_us before it starts a worker again. */
void slot_back_off(struct slot *s, uint64_t delay_us, const char *reason);
/* Stops the workers of the slot and starts no others. */
void slot_rest(struct slot *s, enum cause cause, const char *reason, bool with_delay);

/* Worker w of the slot has become ready. A replacement takes over from the current worker. */
void slot_on_ready(struct slot *s, struct worker *w);
/* A leaving worker and all processes that it started have ended, or the slot no longer waits for
 * them. */
void slot_on_left_gone(struct slot *s);
/* Connections wait at a seat of s, and nobody can take them. If s pauses before its next start and
 * other slots serve, its worker starts now, once in each pause. The worker takes what waits, and gets
 * no new connections before the pause would have ended, so that a program that always crashes does not
 * crash more often. */
void slot_on_waiting(struct slot *s, unsigned seat);
/* The pause before the next start is over, or the time for which a worker that started early gets no new
 * connections. */
void slot_on_timer(struct slot *s);

#endif
