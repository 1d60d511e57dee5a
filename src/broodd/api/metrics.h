/*
 * metrics: application metrics that workers report over the channel, kept per app. A counter's
 * value is an amount to add and outlives the worker; a gauge is the worker's present value, and
 * the app's value is the sum over living workers. At most METRICS_SERIES_MAX series an app; what
 * comes beyond is counted and dropped (a worker must not grow the master).
 */
#ifndef BROOD_CTL_METRICS_H
#define BROOD_CTL_METRICS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/event.h"

#define METRICS_SERIES_MAX 256

struct metrics;
struct response_times;

struct metrics *metrics_new(void);
void metrics_free(struct metrics *m);
/* False when dropped (limit, bad name [a-zA-Z_:][a-zA-Z0-9_:]*, type changed, negative or
 * non-finite counter value, no memory). */
bool metrics_report(struct metrics *m, const char *app, worker_id worker, const char *name,
    const char *type, const char *labels, double value);
void metrics_worker_gone(struct metrics *m, const char *app, worker_id worker);
/* The counters of workers that have ended. App and slot totals must not fall when a worker exits. */
struct worker_sums {
	uint64_t requests, errors, cpu_ms;
	uint64_t log_lines, log_bytes, log_dropped, messages_in, messages_out;
	uint64_t throttled_ms;
	/* Wall time of the last end of a worker that had done its work; 0: there was none. */
	uint64_t done_ms;
};
#define METRICS_APP (-1) /* in place of a slot: the app as a whole */
/* Adds to the sums of one slot, or to those of the app. Without memory they are lost. */
void metrics_add_sums(struct metrics *m, const char *app, int slot, const struct worker_sums *sums);
/* Returns what has been added for that slot, or for the app. */
struct worker_sums metrics_get_sums(const struct metrics *m, const char *app, int slot);
/* Returns the app's response times, or NULL if it has never reported any. m may be NULL. */
const struct response_times *metrics_get_times(const struct metrics *m, const char *app);
/* The same, but creates them if memory allows. */
struct response_times *metrics_open_times(struct metrics *m, const char *app);
/* The deploys, reloads and rollbacks of the instance that have ended. */
struct deploy_counts {
	uint64_t ok, failed;
};
struct deploy_counts metrics_get_deploys(const struct metrics *m);
void metrics_set_deploys(struct metrics *m, struct deploy_counts counts);
void metrics_forget_app(struct metrics *m, const char *app);
/* [{"name":..,"type":..,"labels":..,"value":..}] sorted by name and labels. */
json_t *metrics_to_json(const struct metrics *m, const char *app);

#endif
