/*
 * usage: see the header. Most workers are children of a master that was asked, so what they use was read while
 * it answered.
 */
#include "lib/client/usage.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "lib/client/families.h"
#include "lib/client/instance.h"
#include "lib/client/member.h"
#include "lib/client/ownports.h"
#include "lib/linux/proc.h"

#define CHILDREN_MAX 8192

struct workers {
	json_t **items;
	pid_t *pids; /* of the items, once all are added */
	size_t len, max;
};

/* Without memory the worker is left out. */
static void
add_worker(struct workers *all, json_t *worker)
{
	size_t max = all->max ? 2 * all->max : 64;
	json_t **items;

	if (number_of(worker, "pid") <= 0)
		return;
	if (all->len == all->max) {
		items = mem_realloc(all->items, max * sizeof(json_t *));
		if (!items)
			return;
		all->items = items;
		all->max = max;
	}
	all->items[all->len++] = worker;
}

/* slots: those of an app, or its spares. */
static void
add_slots(struct workers *all, const json_t *slots)
{
	const json_t *slot;
	json_t *leaving;
	size_t i, k;

	json_array_foreach(slots, i, slot)
	{
		add_worker(all, json_object_get(slot, "worker"));
		add_worker(all, json_object_get(slot, "next"));
		json_array_foreach(json_object_get(slot, "leaving"), k, leaving)
		{
			add_worker(all, leaving);
		}
	}
}

bool
usage_is_visible(const struct instance *in)
{
	return in->client && client_peer_pid(in->client) == (pid_t)number_of(in->status, "pid");
}

static void
add_master(struct workers *all, const struct instance *in)
{
	const json_t *app;
	size_t i;

	if (!usage_is_visible(in))
		return;
	json_array_foreach(json_object_get(in->status, "apps"), i, app)
	{
		add_slots(all, json_object_get(app, "slots"));
		add_slots(all, json_object_get(app, "spares"));
	}
}

static void
tell_worker(json_t *worker, const struct family_usage *u)
{
	json_int_t ticks = (json_int_t)u->ticks, pages = (json_int_t)u->pages;

	(void)json_object_set_new(
	    worker, "cpu_ms", json_integer(ticks * 1000 / sysconf(_SC_CLK_TCK)));
	(void)json_object_set_new(worker, "rss_bytes", json_integer(pages * sysconf(_SC_PAGESIZE)));
	(void)json_object_set_new(
	    worker, "memory_bytes", json_integer((json_int_t)u->memory_bytes));
}

static void
add_to_member(json_t *worker, const char *name, uint64_t n)
{
	json_t *member = json_object_get(worker, name);

	(void)json_integer_set(member, json_integer_value(member) + (json_int_t)n);
}

/* Returns the worker that a child of a master descends from, or NULL. They have the same tag (lib/spawn/spawn.h). */
static json_t *
find_owner(const struct workers *all, pid_t child)
{
	uint64_t tag = proc_tag(child);

	for (size_t i = 0; tag > UINT32_MAX && i < all->len; i++)
		if (proc_tag(all->pids[i]) == tag)
			return all->items[i];
	return NULL;
}

/* Adds the memory of processes that were re-parented to a master to their workers. */
static void
add_orphans(const struct workers *all, const struct instance *in)
{
	pid_t children[CHILDREN_MAX];
	int n = proc_children_of((pid_t)number_of(in->status, "pid"), 1, children, CHILDREN_MAX);

	for (int i = 0; i < n; i++) {
		const struct family_usage *u;
		struct families *orphan;
		json_t *owner;
		size_t k = 0;

		while (k < all->len && all->pids[k] != children[i])
			k++;
		owner = k == all->len ? find_owner(all, children[i]) : NULL;
		if (!owner)
			continue;
		orphan = families_new();
		families_add(orphan, children[i]);
		families_begin(orphan);
		families_finish(orphan);
		u = families_get(orphan, children[i]);
		if (u) {
			add_to_member(
			    owner, "rss_bytes", u->pages * (uint64_t)sysconf(_SC_PAGESIZE));
			add_to_member(owner, "memory_bytes", u->memory_bytes);
		}
		families_free(orphan);
	}
}

void
usage_add(const struct instance *items, size_t len, struct families *ahead)
{
	struct families *others = families_new();
	const struct family_usage *u;
	struct workers all = {0};

	for (size_t i = 0; i < len; i++)
		add_master(&all, &items[i]);
	for (size_t i = 0; others && i < all.len; i++) {
		pid_t pid = (pid_t)number_of(all.items[i], "pid");

		if (!families_has(ahead, pid))
			families_add(others, pid);
	}
	families_begin(others);
	families_finish(ahead);
	families_finish(others);
	for (size_t i = 0; i < all.len; i++) {
		pid_t pid = (pid_t)number_of(all.items[i], "pid");

		u = families_get(ahead, pid);
		if (!u)
			u = families_get(others, pid);
		if (u)
			tell_worker(all.items[i], u);
	}
	families_free(others);
	all.pids = mem_calloc(all.len + 1, sizeof(*all.pids));
	for (size_t i = 0; all.pids && i < all.len; i++)
		all.pids[i] = (pid_t)number_of(all.items[i], "pid");
	for (size_t i = 0; all.pids && i < len; i++)
		if (usage_is_visible(&items[i]))
			add_orphans(&all, &items[i]);
	mem_free(all.pids);
	mem_free(all.items);
	ownports_add(items, len);
}

const char *
usage_memory_text(uint64_t bytes, char buf[32])
{
	if (bytes == 0)
		*buf = '\0';
	else if (bytes < 10u << 20)
		(void)snprintf(buf, 32, "%.1fM", (double)bytes / (1 << 20));
	else
		(void)snprintf(buf, 32, "%lluM", (unsigned long long)(bytes >> 20));
	return buf;
}
