/*
 * responsetimes: a ring of one-minute histograms, and the percentiles that the status shows.
 */
#include "broodd/api/responsetimes.h"

#include "broodd/api/json.h"
#include "lib/proto/histogramjson.h"

#define TREND_MINUTES 2 /* the current one, which may have only just begun, and the one before */

void
response_times_add(struct response_times *t, const struct histogram *more, uint64_t now_us)
{
	uint64_t minute = now_us / RESPONSE_BUCKET_US;
	struct response_minute *m = &t->minutes[minute % RESPONSE_BUCKETS];

	if (m->minute != minute)
		*m = (struct response_minute){.minute = minute};
	histogram_add(&m->times, more);
	histogram_add(&t->total, more);
}

static struct histogram
sum_last_minutes(const struct response_times *t, unsigned minutes, uint64_t now_us)
{
	struct histogram sum = {0};

	for (size_t i = 0; i < RESPONSE_BUCKETS; i++)
		if (now_us / RESPONSE_BUCKET_US - t->minutes[i].minute < minutes)
			histogram_add(&sum, &t->minutes[i].times);
	return sum;
}

static void
put_percentile(json_t *o, const char *key, const struct histogram *h, unsigned percent)
{
	json_put(o, key, json_plain_number((double)histogram_percentile_us(h, percent) / 1000));
}

json_t *
response_times_percentiles(const struct response_times *t, uint64_t now_us)
{
	const struct histogram recent = sum_last_minutes(t, RESPONSE_BUCKETS, now_us);
	json_t *o;

	if (histogram_count(&recent) == 0)
		return NULL;
	o = json_object();
	put_percentile(o, "p50", &recent, 50);
	put_percentile(o, "p95", &recent, 95);
	put_percentile(o, "p99", &recent, 99);
	return o;
}

json_t *
response_times_trend(const struct response_times *t, uint64_t now_us)
{
	const struct histogram latest = sum_last_minutes(t, TREND_MINUTES, now_us);
	struct histogram earlier = t->total;
	json_t *o;

	if (histogram_count(&latest) == 0)
		return NULL;
	o = json_object();
	json_put_count(o, "responses", histogram_count(&latest));
	put_percentile(o, "p95_ms", &latest, 95);
	histogram_subtract(&earlier, &latest);
	if (histogram_count(&earlier) > 0) {
		json_put_count(o, "earlier_responses", histogram_count(&earlier));
		put_percentile(o, "earlier_p95_ms", &earlier, 95);
	}
	return o;
}

json_t *
response_times_save(const struct response_times *t)
{
	json_t *minutes = json_array();

	for (size_t i = 0; i < RESPONSE_BUCKETS; i++) {
		json_t *o = histogram_to_json(&t->minutes[i].times);

		if (!o)
			continue;
		json_put_count(o, "minute", t->minutes[i].minute);
		(void)json_array_append_new(minutes, o);
	}
	return json_pack("{s:o*, s:o}", "total", histogram_to_json(&t->total), "minutes", minutes);
}

void
response_times_load(struct response_times *t, const json_t *saved)
{
	const json_t *o;
	size_t i;

	(void)histogram_from_json(json_object_get(saved, "total"), &t->total);
	json_array_foreach(json_object_get(saved, "minutes"), i, o)
	{
		uint64_t minute = (uint64_t)json_integer_value(json_object_get(o, "minute"));
		struct response_minute *m = &t->minutes[minute % RESPONSE_BUCKETS];

		m->minute = minute;
		(void)histogram_from_json(o, &m->times);
	}
}
