/*
 * histogram: counts response times in fixed buckets, so that the counts of any workers and periods can be
 * added. Each decade from 0.1 ms to 75 s has the upper bounds 1, 1.5, 2.5, 3.5, 5 and 7.5. The bounds are
 * part of the protocol (brood-protocol(7)), and broodd/compat/metrics.cjs repeats them.
 */
#ifndef BROOD_UTIL_HISTOGRAM_H
#define BROOD_UTIL_HISTOGRAM_H

#include <stddef.h>
#include <stdint.h>

#define HISTOGRAM_BOUNDS  36
#define HISTOGRAM_BUCKETS (HISTOGRAM_BOUNDS + 1) /* the last one has no upper bound */
/* Counts come from workers, so they saturate. JSON and a double hold this exactly. */
#define HISTOGRAM_COUNT_MAX (UINT64_C(1) << 53)

/* All zero is empty. No member may exceed HISTOGRAM_COUNT_MAX. */
struct histogram {
	uint64_t counts[HISTOGRAM_BUCKETS];
	uint64_t sum_us;
};

/* A time that equals a bound belongs to that bound's bucket. */
extern const uint32_t histogram_bounds_us[HISTOGRAM_BOUNDS];

/* Counts one response. */
void histogram_record(struct histogram *h, uint64_t us);
void histogram_add(struct histogram *h, const struct histogram *more);
/* Removes what histogram_add() has added. No count falls below 0. */
void histogram_subtract(struct histogram *h, const struct histogram *part);
/* Returns the number of responses. */
uint64_t histogram_count(const struct histogram *h);
/* Returns the number of buckets up to the last one that is not empty. */
size_t histogram_used(const struct histogram *h);
/* Estimates the time that `percent` (1 to 100) of the responses did not exceed, to two significant digits.
 * The result is in the same bucket as the true time, or is the last bound. It is 0 only if h is empty. */
uint64_t histogram_percentile_us(const struct histogram *h, unsigned percent);

#endif
