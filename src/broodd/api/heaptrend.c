/*
 * heaptrend: follows the floor of a heap in constant space, and without a timer.
 */
#include "broodd/api/heaptrend.h"

#include "broodd/api/json.h"

#define SECOND_US        UINT64_C(1000000)
#define PATIENCE_PERIODS 12
#define RISE_PART        20
#define RISES_MIN        3 /* fewer may be modules or data that are loaded once */

/* The longer scales ignore their first period. They would report a warm-up for hours. */
static const struct {
	uint64_t period_us, warm_up_us;
} scales[HEAP_SCALES] = {
    {10 * SECOND_US, 0},
    {300 * SECOND_US, 300 * SECOND_US},
    {10800 * SECOND_US, 10800 * SECOND_US},
};

static bool
has_ended(const struct heap_scale *s, uint64_t period_us, struct heap_reading floor)
{
	if (floor.at_us - s->last_rise.at_us > PATIENCE_PERIODS * period_us)
		return true;
	return floor.bytes < s->base.bytes + (s->last_rise.bytes - s->base.bytes) / 2;
}

static void
end_period(struct heap_scale *s, uint64_t period_us)
{
	if (s->base.bytes == 0 || has_ended(s, period_us, s->period)) {
		s->base = s->last_rise = s->period;
		s->rises = 0;
	} else if (s->period.bytes > s->last_rise.bytes + s->last_rise.bytes / RISE_PART) {
		s->last_rise = s->period;
		s->rises++;
	}
}

static void
add_to_scale(struct heap_scale *s, uint64_t period_us, struct heap_reading now)
{
	if (s->period.bytes == 0) {
		s->period = now;
	} else if (now.at_us - s->period.at_us >= period_us) {
		end_period(s, period_us);
		s->period = now;
	} else if (now.bytes < s->period.bytes) {
		s->period.bytes = now.bytes;
	}
}

void
heap_trend_add(struct heap_trend *t, uint64_t bytes, uint64_t now_us)
{
	const struct heap_reading now = {.bytes = bytes, .at_us = now_us};

	if (t->first_us == 0)
		t->first_us = now_us;
	for (size_t i = 0; i < HEAP_SCALES; i++)
		if (now_us - t->first_us >= scales[i].warm_up_us)
			add_to_scale(&t->scales[i], scales[i].period_us, now);
}

static uint64_t
growth_of(const struct heap_scale *s)
{
	return s->last_rise.bytes - s->base.bytes;
}

json_t *
heap_trend_to_json(const struct heap_trend *t, uint64_t now_us)
{
	const struct heap_scale *most = NULL;
	json_t *o;

	for (size_t i = 0; i < HEAP_SCALES; i++) {
		const struct heap_scale *s = &t->scales[i];
		/* The current period may already show that the growth was garbage. */
		const struct heap_reading floor = {.bytes = s->period.bytes, .at_us = now_us};

		if (s->rises < RISES_MIN || has_ended(s, scales[i].period_us, floor))
			continue;
		if (!most || growth_of(s) > growth_of(most))
			most = s;
	}
	if (!most)
		return NULL;
	o = json_object();
	json_put_count(o, "from_bytes", most->base.bytes);
	json_put_count(o, "to_bytes", most->last_rise.bytes);
	json_put_count(o, "in_ms", (most->last_rise.at_us - most->base.at_us) / 1000);
	return o;
}
