/*
 * respawn: how long to wait before replacing a helper process. One that was killed is replaced at once, unless
 * it keeps dying right after it starts. One that gave up, for example over a port in use, gets a second or more.
 */
#ifndef BROOD_UTIL_RESPAWN_H
#define BROOD_UTIL_RESPAWN_H

#include <stdint.h>

#define RESPAWN_STABLE_US UINT64_C(1000000) /* a helper that lived this long was not failing */
#define RESPAWN_FIRST_MS  10
#define RESPAWN_RETRY_MS  1000 /* the least after a helper gave up */
#define RESPAWN_MAX_MS    60000

/* All zero is the state before the first death. */
struct respawn {
	uint64_t started_us; /* when the last replacement was due */
	uint64_t next_ms; /* the delay if it dies young */
};

/* Notes a death at now_us (monotonic), and returns the delay in milliseconds. */
static inline uint64_t
respawn_delay_ms(struct respawn *r, uint64_t now_us, bool gave_up)
{
	uint64_t stable_us = gave_up ? RESPAWN_MAX_MS * UINT64_C(1000) : RESPAWN_STABLE_US;
	uint64_t delay_ms = now_us < r->started_us + stable_us ? r->next_ms : 0;

	if (gave_up && delay_ms < RESPAWN_RETRY_MS)
		delay_ms = RESPAWN_RETRY_MS;
	r->started_us = now_us + delay_ms * 1000;
	r->next_ms = delay_ms == 0 ? RESPAWN_FIRST_MS : 2 * delay_ms;
	if (r->next_ms > RESPAWN_MAX_MS)
		r->next_ms = RESPAWN_MAX_MS;
	return delay_ms;
}

#endif
