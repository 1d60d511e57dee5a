/*
 * model: the lines of `brood top`, made from the answers of the masters. The difference between two looks
 * at a worker's counters becomes a rate. Knows no terminal.
 */
#ifndef BROOD_TOP_MODEL_H
#define BROOD_TOP_MODEL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/str.h"
#include "lib/client/connections.h"
#include "lib/client/instance.h"

enum top_order {
	TOP_BY_CPU,
	TOP_BY_MEMORY,
	TOP_BY_NAME,
	TOP_BY_RESTARTS,
	TOP_BY_REQUESTS,
	TOP_ORDER_MAX
};

/* An app, or one worker. */
struct top_row {
	const char *instance, *run_dir, *app, *state; /* live as long as the instance list */
	const json_t *status; /* of the app; likewise */
	struct client *client; /* of its master; likewise */
	bool is_in_trouble;
	int slot; /* -1: the app as a whole */
	bool idle; /* the app is done, or waits for its time */
	bool has_queue; /* the kernel tells how many connections wait */
	pid_t pid;
	double cpu; /* percent of one CPU since the last look; at the first one since the start */
	uint64_t memory_bytes;
	long long ready, workers, restarts, connections, queue, lag_us, uptime_ms;
	double requests; /* in a second; negative: the program does not say */
	double errors; /* 5xx responses, likewise */
	double new_connections; /* of an app, in a second; negative: not known */
	bool has_connections;
	uint64_t heap_bytes;
};

struct top_seen;

struct top_model {
	struct top_row *rows; /* those to be shown, in their order */
	size_t len;
	enum top_order order;
	bool by_worker;
	char filter[64]; /* part of a name; "" = all */
	struct str note; /* of instances that do not answer */
	double cpu; /* of all that are shown */
	uint64_t memory_bytes;
	unsigned apps, in_trouble;
	struct str troubled; /* the names of those in trouble */
	struct str findings; /* a line for each of them, with its first finding */
	struct top_seen *seen; /* counters of the last look */
	size_t seen_len;
	uint64_t seen_us;
	struct connection_meter meter; /* for connections_add() */
};

/* Makes the rows anew. The statuses have findings_add() and connections_add() done. Returns 0 or -ENOMEM. */
int top_model_take(struct top_model *m, const struct instance_list *l, uint64_t now_us);
void top_model_done(struct top_model *m);
const char *top_order_to_string(enum top_order order);

#endif
