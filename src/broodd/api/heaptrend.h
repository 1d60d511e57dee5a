/*
 * heaptrend: notices that a worker's heap keeps growing, whether in a minute or over days.
 *
 * A heap rises and falls with garbage collection, so only its floor counts: the least size in a period.
 * A rise is a floor that exceeds the last rise by 5%. A trend is a series of rises. It ends when the floor
 * falls back, or after twelve periods without a rise, as when a cache has filled. A slow leak shows only in
 * periods that are longer than the collector's cycle, so there are three scales.
 */
#ifndef BROOD_API_HEAPTREND_H
#define BROOD_API_HEAPTREND_H

#include <jansson.h>
#include <stdint.h>

#define HEAP_SCALES 3

struct heap_reading {
	uint64_t bytes;
	uint64_t at_us; /* monotonic */
};

/* All zero is the state before the first beat. */
struct heap_trend {
	uint64_t first_us;
	struct heap_scale {
		struct heap_reading period; /* its least size so far, and its start */
		struct heap_reading base, last_rise; /* equal until the first rise */
		unsigned rises;
	} scales[HEAP_SCALES];
};

void heap_trend_add(struct heap_trend *t, uint64_t bytes, uint64_t now_us);
/* Returns heap_growth of brood-protocol(7) as a new reference, or NULL unless the heap has risen repeatedly,
 * and is still rising. */
json_t *heap_trend_to_json(const struct heap_trend *t, uint64_t now_us);

#endif
