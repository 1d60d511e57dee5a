/*
 * histogram: the buckets of response times, and percentiles from them.
 */
#include "lib/util/histogram.h"

#define DECADE(us) (us), (us) * 3 / 2, (us) * 5 / 2, (us) * 7 / 2, (us) * 5, (us) * 15 / 2

const uint32_t histogram_bounds_us[HISTOGRAM_BOUNDS] = {
    DECADE(100), DECADE(1000), DECADE(10000), DECADE(100000), DECADE(1000000), DECADE(10000000)};

static uint64_t
saturating_add(uint64_t count, uint64_t more)
{
	return more > HISTOGRAM_COUNT_MAX - count ? HISTOGRAM_COUNT_MAX : count + more;
}

static uint64_t
saturating_subtract(uint64_t count, uint64_t part)
{
	return part > count ? 0 : count - part;
}

/* A linear search is cheapest for the fastest requests, where the cost matters. */
void
histogram_record(struct histogram *h, uint64_t us)
{
	size_t i = 0;

	while (i < HISTOGRAM_BOUNDS && us > histogram_bounds_us[i])
		i++;
	h->counts[i] = saturating_add(h->counts[i], 1);
	h->sum_us = saturating_add(h->sum_us, us);
}

void
histogram_add(struct histogram *h, const struct histogram *more)
{
	for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++)
		h->counts[i] = saturating_add(h->counts[i], more->counts[i]);
	h->sum_us = saturating_add(h->sum_us, more->sum_us);
}

void
histogram_subtract(struct histogram *h, const struct histogram *part)
{
	for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++)
		h->counts[i] = saturating_subtract(h->counts[i], part->counts[i]);
	h->sum_us = saturating_subtract(h->sum_us, part->sum_us);
}

uint64_t
histogram_count(const struct histogram *h)
{
	uint64_t count = 0;

	for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++)
		count += h->counts[i];
	return count;
}

size_t
histogram_used(const struct histogram *h)
{
	size_t len = HISTOGRAM_BUCKETS;

	while (len > 0 && h->counts[len - 1] == 0)
		len--;
	return len;
}

/* Every bound has at most two digits, so the result stays in its bucket. */
static uint64_t
round_up_to_two_digits(uint64_t n)
{
	uint64_t unit = 1;

	while (n / unit >= 100)
		unit *= 10;
	return (n + unit - 1) / unit * unit;
}

/* Assumes that a bucket's responses are spread evenly, each in the middle of its share. */
static uint64_t
interpolate(size_t bucket, uint64_t rank, uint64_t count)
{
	uint64_t low = bucket > 0 ? histogram_bounds_us[bucket - 1] : 0;
	double share = ((double)rank - 0.5) / (double)count;
	uint64_t above = (uint64_t)(share * (double)(histogram_bounds_us[bucket] - low));

	return round_up_to_two_digits(low + (above > 0 ? above : 1));
}

uint64_t
histogram_percentile_us(const struct histogram *h, unsigned percent)
{
	uint64_t count = histogram_count(h);
	/* This is count * percent / 100, rounded up, without an overflow. */
	uint64_t rank = count / 100 * percent + (count % 100 * percent + 99) / 100;

	if (count == 0)
		return 0;
	for (size_t i = 0; i < HISTOGRAM_BOUNDS; i++) {
		if (rank <= h->counts[i])
			return interpolate(i, rank, h->counts[i]);
		rank -= h->counts[i];
	}
	return histogram_bounds_us[HISTOGRAM_BOUNDS - 1];
}
