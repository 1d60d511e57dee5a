/*
 * ownports: adds the listening sockets of an app's processes to its status.
 */
#include "lib/client/ownports.h"

#include "lib/client/member.h"
#include "lib/linux/holder.h"

#define PLACES_MAX 8

/* A program inherits the offered socket, whether it uses it or not. */
static size_t
drop_offered(const json_t *listeners, struct holder_place *places, size_t len)
{
	const json_t *first = json_array_get(listeners, 0);
	bool is_offered = json_is_true(json_object_get(first, "offered"));
	size_t kept = 0;

	for (size_t i = 0; i < len; i++)
		if (!is_offered || places[i].port != number_of(first, "port"))
			places[kept++] = places[i];
	return kept;
}

void
ownports_add(json_t *app, const pid_t *pids, size_t len, struct holder_table *table)
{
	struct holder_place places[PLACES_MAX];
	json_t *listeners = json_object_get(app, "listeners");
	bool has_no_port = json_is_true(json_object_get(app, "no_port"));
	size_t n = has_no_port ? holder_places(table, pids, len, places, PLACES_MAX) : 0;

	n = drop_offered(listeners, places, n);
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
