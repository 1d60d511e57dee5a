/*
 * ownports: see the header. Apps that serve a port, by far the most, cost nothing here.
 */
#include "lib/client/ownports.h"

#include <jansson.h>

#include "lib/util/clock.h"
#include "lib/client/instance.h"
#include "lib/client/member.h"
#include "lib/client/usage.h"
#include "lib/linux/holder.h"
#include "lib/linux/proc.h"

#define PROCESSES_MAX 256
#define PLACES_MAX    8
#define LOOK_MAX_US   1000000 /* for all apps together */

/* Returns how many processes are in ret: the workers of the app, each followed by its descendants. */
static size_t
find_processes(const json_t *app, pid_t ret[PROCESSES_MAX])
{
	const json_t *slot;
	size_t i, len = 0;

	json_array_foreach(json_object_get(app, "slots"), i, slot)
	{
		pid_t pid = (pid_t)number_of(json_object_get(slot, "worker"), "pid");
		int more;

		if (pid <= 0 || len == PROCESSES_MAX)
			continue;
		ret[len++] = pid;
		more = proc_descendants(pid, ret + len, PROCESSES_MAX - len);
		len += more > 0 ? (size_t)more : 0;
	}
	return len;
}

static void
look_at_app(json_t *app, struct holder_table *table)
{
	struct holder_place places[PLACES_MAX];
	pid_t pids[PROCESSES_MAX];
	json_t *listeners = json_object_get(app, "listeners");
	size_t n = holder_places(table, pids, find_processes(app, pids), places, PLACES_MAX);

	if (n == 0)
		return;
	if (!listeners) {
		listeners = json_array();
		(void)json_object_set_new(app, "listeners", listeners);
	}
	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(
		    listeners, json_pack("{s:s+, s:s, s:i, s:i, s:s, s:b}", "address",
		                   "tcp:", places[i].address, "name", "", "sockets", 1, "port",
		                   (int)places[i].port, "shape", "own", "asked", 1));
	(void)json_object_set_new(app, "no_port", json_false());
}

void
ownports_add(const struct instance *items, size_t len)
{
	uint64_t give_up_us = clock_now_us() + LOOK_MAX_US;
	struct holder_table table = {0};
	json_t *app;
	size_t i;

	for (size_t k = 0; k < len; k++) {
		if (!usage_is_visible(&items[k]))
			continue;
		json_array_foreach(json_object_get(items[k].status, "apps"), i, app)
		{
			if (json_is_true(json_object_get(app, "no_port")) &&
			    clock_now_us() < give_up_us)
				look_at_app(app, &table);
		}
	}
	holder_table_done(&table);
}
