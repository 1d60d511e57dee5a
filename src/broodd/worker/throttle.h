/*
 * throttle: limits how fast the master reads a descriptor on which a worker sends a lot (W4), with
 * a bucket of tokens. While the bucket is empty, the descriptor is not read. The timer runs only
 * then.
 */
#ifndef BROOD_PROCESS_THROTTLE_H
#define BROOD_PROCESS_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#define THROTTLE_PER_SECOND 1000
#define THROTTLE_BURST      2000

struct throttle {
	uv_timer_t timer; /* the owner closes it */
	int64_t tokens;
	uint64_t refilled_us;
	void (*on_refilled)(void *arg);
	void *arg;
};

int throttle_init(struct throttle *t, uv_loop_t *uv, void (*on_refilled)(void *arg), void *arg);
/* Takes n tokens. Returns false if the bucket is empty: the caller stops reading until
 * on_refilled() is called. */
bool throttle_take(struct throttle *t, unsigned n);

#endif
