/*
 * connections: matches the kernel's sockets to an app by its addresses, and to a worker by the inodes
 * in /proc/PID/fd.
 */
#include "lib/client/connections.h"

#include <stdlib.h>
#include <string.h>

#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/procfs.h"
#include "lib/client/instance.h"
#include "lib/client/member.h"
#include "lib/client/usage.h"
#include "lib/linux/proc.h"
#include "lib/reuseport/portstats.h"

#define COUNTERS_MAX 128 /* each one filters every TCP socket that the machine closes */

struct connection_counter {
	struct port_address at;
	int fd;
	uint32_t taken, last; /* of portstats_read_counter(): its state and its last result */
	uint64_t ended, total;
	bool is_used; /* in the current call of connections_add() */
};

/* The open connections of one app. */
struct inodes {
	uint32_t *items;
	size_t len, cap;
};

static struct connection_counter *
get_counter(struct connection_meter *m, const struct port_address *at)
{
	int fd;

	for (size_t i = 0; i < m->len; i++)
		if (memcmp(&m->counters[i].at, at, sizeof(*at)) == 0)
			return &m->counters[i];
	if (ARRAY_RESERVE_UP_TO(m->counters, m->cap, m->len + 1, COUNTERS_MAX) < 0 ||
	    (fd = portstats_open_counter(at)) < 0)
		return NULL;
	m->counters[m->len] = (struct connection_counter){.at = *at, .fd = fd};
	return &m->counters[m->len++];
}

/* A socket that has just ended is in neither number for a moment, so their sum may dip. */
static uint64_t
update_total(struct connection_counter *c, uint64_t existing)
{
	uint32_t now = portstats_read_counter(c->fd, &c->taken);

	c->ended += now - c->last;
	c->last = now;
	c->is_used = true;
	if (c->ended + existing > c->total)
		c->total = c->ended + existing;
	return c->total;
}

static void
close_unused(struct connection_meter *m)
{
	for (size_t i = m->len; i-- > 0;) {
		if (m->counters[i].is_used) {
			m->counters[i].is_used = false;
			continue;
		}
		fd_close(&m->counters[i].fd);
		m->counters[i] = m->counters[--m->len];
	}
}

void
connection_meter_done(struct connection_meter *meter)
{
	close_unused(meter);
	mem_free(meter->counters);
	*meter = (struct connection_meter){0};
}

static int
compare_inodes(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Counts the connections that pid holds, and marks them in `seen`, because a forked child may hold
 * the same ones. Returns -1 if its descriptors cannot be read. */
static int
count_held(pid_t pid, const struct inodes *open, bool *seen)
{
	char link[PROCFS_LINK_SIZE];
	struct procfs fds;
	int fd, n = procfs_open(&fds, pid, "fd") < 0 ? -1 : 0;

	while ((fd = procfs_next_entry(&fds)) >= 0) {
		uint32_t inode =
		    procfs_fd_link(&fds, fd, link) == 0 ? (uint32_t)procfs_socket_inode(link) : 0;
		const uint32_t *found =
		    bsearch(&inode, open->items, open->len, sizeof(inode), compare_inodes);

		if (found && !seen[found - open->items]) {
			seen[found - open->items] = true;
			n++;
		}
	}
	procfs_close(&fds);
	return n;
}

static void
add_to_worker(json_t *worker, const struct inodes *open, bool *seen)
{
	pid_t pids[USAGE_TREE_MAX], pid = (pid_t)number_of(worker, "pid");
	int n = pid <= 0 ? -1 : open->len > 0 ? count_held(pid, open, seen) : 0;
	int descendants = n >= 0 && open->len > 0 ? proc_descendants(pid, pids, USAGE_TREE_MAX) : 0;

	for (int i = 0; i < descendants; i++) {
		int more = count_held(pids[i], open, seen);

		n += more > 0 ? more : 0;
	}
	if (n >= 0)
		(void)json_object_set_new(worker, "connections", json_integer(n));
}

static void
add_to_workers(const json_t *app, struct inodes *open)
{
	bool *seen = mem_calloc(open->len + 1, sizeof(*seen));
	json_t *slot, *leaving;
	size_t i, k;

	if (!seen)
		return;
	if (open->len > 0)
		qsort(open->items, open->len, sizeof(*open->items), compare_inodes);
	json_array_foreach(json_object_get(app, "slots"), i, slot)
	{
		add_to_worker(json_object_get(slot, "worker"), open, seen);
		add_to_worker(json_object_get(slot, "next"), open, seen);
		json_array_foreach(json_object_get(slot, "leaving"), k, leaving)
		{
			add_to_worker(leaving, open, seen);
		}
	}
	mem_free(seen);
}

/* Adds the open connections at an address to `open`, and returns how many exist, including those that
 * are queued or closing. Returns -1 if nothing listens there, as from another network namespace. */
static int64_t
collect(const struct port_sockets *all, const struct port_address *at, struct inodes *open)
{
	const struct port_socket *s = NULL;
	bool listens = false;
	int64_t n = 0;

	while ((s = portstats_next(all, at, s))) {
		listens |= s->listens;
		n += !s->listens;
		if (!s->listens && s->inode != 0 &&
		    ARRAY_RESERVE(open->items, open->cap, open->len + 1) == 0)
			open->items[open->len++] = s->inode;
	}
	return listens ? n : -1;
}

static void
add_to_app(json_t *app, const struct port_sockets *all, struct connection_meter *meter)
{
	bool is_known = false, has_total = meter != NULL;
	struct inodes open = {0};
	const json_t *listener;
	uint64_t total = 0;
	size_t i;

	json_array_foreach(json_object_get(app, "listeners"), i, listener)
	{
		struct connection_counter *counter;
		struct port_address at;
		int64_t existing;

		if (!portstats_parse(
		        text_of(listener, "address"), (uint16_t)number_of(listener, "port"), &at) ||
		    (existing = collect(all, &at, &open)) < 0)
			continue;
		is_known = true;
		counter = meter ? get_counter(meter, &at) : NULL;
		has_total &= counter != NULL;
		total += counter ? update_total(counter, (uint64_t)existing) : 0;
	}
	if (is_known) {
		(void)json_object_set_new(app, "connections", json_integer((json_int_t)open.len));
		add_to_workers(app, &open);
	}
	if (is_known && has_total)
		(void)json_object_set_new(
		    app, "connections_total", json_integer((json_int_t)total));
	mem_free(open.items);
}

void
connections_add(const struct instance *items, size_t len, struct connection_meter *meter)
{
	struct port_sockets all;
	bool is_listed = portstats_list(&all) == 0;
	json_t *app;
	size_t i;

	for (size_t k = 0; is_listed && k < len; k++) {
		if (!usage_is_visible(&items[k]))
			continue;
		json_array_foreach(json_object_get(items[k].status, "apps"), i, app)
		{
			add_to_app(app, &all, meter);
		}
	}
	if (meter)
		close_unused(meter);
	portstats_done(&all);
}
