/*
 * slot: a numbered place for one of an app's workers, such as web.0.
 *
 *            start            ready
 *   resting -------> starting -----> serving
 *      ^               |  ^             |
 *      | rest          v  | start       v
 *      +--------- backoff, failed, exited
 *
 * An idle app takes its slots from serving to sleeping, and from there to starting (sleep.h).
 *
 * A slot is serving while its current worker is ready, and starting while that worker is idle or
 * starting. In the other states, it has no current worker. A replacement (`next`) exists only while
 * the current worker is ready, or is a spare that has just taken over.
 */
#ifndef BROOD_CORE_SLOT_H
#define BROOD_CORE_SLOT_H

#include <stdint.h>

#include "broodd/core/model/state.h"

struct app;
struct core;
struct generation;
struct slot;
struct worker;

/* The only function that writes the state. It refuses transitions that names.c does not allow. */
void slot_set_state(struct slot *s, enum slot_state to, const char *reason);
/* Sets what the next worker runs, and forgets earlier deaths. */
void slot_set_generation(struct slot *s, struct generation *g);
/* The same during a rollout. The slot remembers its old generation in `before`, in case the rollout
 * fails. Adopting `before` itself completes the slot's rollback. */
void slot_adopt(struct slot *s, struct generation *g);
/* Adds a transition of the slot or of its worker w to the history that `brood why` shows. */
void slot_remember(struct slot *s, bool of_worker, int from, int to, const struct worker *w,
    enum cause cause, const char *reason);

/* Chooses the socket of the slot's next worker. It avoids one that a draining worker is still reading. */
void slot_pick_seat(struct slot *s);
/* Returns true if a worker of g starts on the seat that has no clients. It does if it may accept
 * connections before it is ready, and the master can move the waiting clients to it afterward. */
bool slot_starts_aside(const struct slot *s, const struct generation *g);
/* Returns true if clients can wait at the slot's seat for a worker of g: no old worker would accept them, and the new
 * one would not before it is ready. */
bool slot_can_queue(const struct slot *s, const struct generation *g);
/* Returns the seat of the slot's next worker. Call slot_pick_seat() first. */
unsigned slot_starting_seat(const struct slot *s);
/* Starts a worker of the slot's generation now. */
void slot_start(struct slot *s, const char *reason);
/* Stops the slot's workers, and starts one of generation g as soon as that is allowed. Use this for
 * a slot that is not serving, or a program whose old worker must exit first. */
void slot_start_over(struct slot *s, struct generation *g, enum cause cause, const char *reason);
/* Starts a replacement of generation g while the current worker serves. Returns false if out of
 * memory. */
bool slot_replace(struct slot *s, struct generation *g);
/* Makes the slot wait for delay_us before it starts another worker. */
void slot_back_off(struct slot *s, uint64_t delay_us, const char *reason);
/* Stops the workers of the slot and starts no others. */
void slot_rest(struct slot *s, enum cause cause, const char *reason, bool with_delay);

/* Worker w of the slot has become ready. A replacement takes over from the current worker. */
void slot_on_ready(struct slot *s, struct worker *w);
/* A leaving worker and its leftover processes have exited, or have been given up as unkillable. */
void slot_on_left_gone(struct slot *s);
/* Clients are queued at a seat of s that no worker reads. If s is backing off while other slots are
 * serving, this starts its worker early, once per delay. That worker serves the queued clients, but
 * gets no new ones until the delay would have ended. A program that always crashes therefore
 * crashes no more often. */
void slot_on_waiting(struct slot *s, unsigned seat);
/* The slot's restart delay is over. If its worker was started early, it now gets new connections. */
void slot_on_timer(struct slot *s);

#endif
