/*
 * backpressure: stops reading from a worker while a receiver of its messages is behind (W4, W5).
 *
 * The hold also delays whatever else the sender says, and blocks a sender that writes synchronously. Two
 * such workers may even be waiting for each other. So it loosens while the receiver takes nothing:
 *
 *   the receiver                            the sender is
 *   --------------------------------------  -----------------------------------------------------
 *   took data within BACKPRESSURE_WAIT_MS   held until the receiver has made up for its messages
 *   has taken nothing for longer            allowed up to BACKPRESSURE_BYTES every BACKPRESSURE_TICK_MS
 *   has taken nothing since it lost some    not held; the full queue drops its oldest (outq.h)
 *
 * A sender is held only once it has added BACKPRESSURE_BYTES to the backlog, so a flood holds up nobody
 * but its source. The timer runs only during a hold.
 */
#ifndef BROOD_WORKER_BACKPRESSURE_H
#define BROOD_WORKER_BACKPRESSURE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct outq;

#define BACKPRESSURE_BYTES   ((size_t)64 * 1024) /* a receiver with a longer queue is behind */
#define BACKPRESSURE_TICK_MS 100
#define BACKPRESSURE_WAIT_MS 500

struct backpressure_ops {
	/* Tries to write the worker's queue, in case the loop has not yet noticed that there is room. */
	void (*flush)(void *arg);
	/* The worker's channel may be read again. This must not read it at once. */
	void (*on_released)(void *arg);
};

/* One worker, as a sender and as a receiver. */
struct backpressure {
	uv_timer_t timer; /* the owner closes it, after backpressure_end() */
	const struct backpressure_ops *ops;
	void *arg;

	/* As a sender. */
	bool is_held;
	struct backpressure *awaited; /* its receiver that is furthest behind, or NULL */
	size_t added_bytes; /* to that backlog, and not yet made up for */
	struct backpressure *prev, *next; /* in awaited->senders */

	/* As a receiver. */
	const struct outq *queue;
	uint64_t progress_ms; /* loop time at which it last took data, or its queue began */
	uint64_t dropped; /* queue->dropped at that time */
	struct backpressure *senders; /* in the order in which they are released */
};

/* queue holds what waits for this worker, and must outlive b. */
void backpressure_init(struct backpressure *b, uv_loop_t *uv, const struct outq *queue,
    const struct backpressure_ops *ops, void *arg);
/* Call this before a message of len bytes joins the receiver's queue. It may set sender->is_held. sender is NULL
 * if there is nobody to hold. */
void backpressure_charge(struct backpressure *sender, struct backpressure *receiver, size_t len);
/* Call this after len bytes have left the receiver's queue. */
void backpressure_on_progress(struct backpressure *receiver, size_t len);
/* Ends the sender's hold, if there is one. */
void backpressure_release(struct backpressure *sender);
/* The worker's channel has ended: it neither waits nor is waited for. */
void backpressure_end(struct backpressure *b);

#endif
