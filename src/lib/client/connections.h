/*
 * connections: adds the TCP connections of apps and workers to a master's status. The client asks the
 * kernel itself, so they cost nothing while nobody is looking.
 */
#ifndef BROOD_LIB_CLIENT_CONNECTIONS_H
#define BROOD_LIB_CLIENT_CONNECTIONS_H

#include <stddef.h>

struct instance;

/* Counts connections from one call of connections_add() to the next. Starts zeroed. */
struct connection_meter {
	struct connection_counter *counters;
	size_t len, cap;
};

/* Adds `connections`, the number of open ones, to each app in items[0..len) that listens on TCP, and
 * to each of its workers whose descriptors are readable. With a meter, each such app also gets
 * `connections_total`, which counts from the first call, and includes those that were open then.
 * Adds nothing for a master in another pid or network namespace. Call usage_add() first. */
void connections_add(const struct instance *items, size_t len, struct connection_meter *meter);
/* Stops counting. The meter can be used again. */
void connection_meter_done(struct connection_meter *meter);

#endif
