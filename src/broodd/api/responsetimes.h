/*
 * responsetimes: the response times of one app, in total and for each of the last minutes. They outlive
 * its workers, so a reload loses nothing. There is no timer, because each minute knows its own age.
 */
#ifndef BROOD_API_RESPONSETIMES_H
#define BROOD_API_RESPONSETIMES_H

#include <jansson.h>
#include <stdint.h>

#include "broodd/api/responses.h"
#include "lib/util/histogram.h"

/* All zero is empty. Times are monotonic. */
struct response_times {
	struct histogram total;
	struct response_minute {
		uint64_t minute;
		struct histogram times;
	} minutes[RESPONSE_BUCKETS];
};

void response_times_add(struct response_times *t, const struct histogram *more, uint64_t now_us);

/* These return the members of an app in the status (brood-protocol(7)), as new references. Each returns NULL
 * if its period had no response. */
json_t *response_times_percentiles(const struct response_times *t, uint64_t now_us);
json_t *response_times_trend(const struct response_times *t, uint64_t now_us);

/* For the snapshot. */
json_t *response_times_save(const struct response_times *t);
void response_times_load(struct response_times *t, const json_t *saved);

#endif
