/*
 * freemem: only the anonymous memory of a cgroup counts as used, because the kernel reclaims its page cache.
 */
#include "lib/linux/freemem.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/linux/proc.h"
#include "lib/util/procfs.h"

/* A limit that a cgroup may have. */
struct limit {
	const char *controller; /* NULL = version 2 */
	const char *limit_file, *used_file, *used_label; /* without used_file, nothing is used */
};

static const struct limit memory_v1 = {
    "memory", "memory.limit_in_bytes", "memory.stat", "total_rss "};
static const struct limit memory_and_swap_v1 = {
    "memory", "memory.memsw.limit_in_bytes", "memory.stat", "total_rss "};
static const struct limit memory_v2 = {NULL, "memory.max", "memory.stat", "anon "};
static const struct limit swap_v2 = {NULL, "memory.swap.max", "memory.swap.current", ""};

/* Returns the number after label in a file, or UINT64_MAX if there is none, as for "max". */
static uint64_t
read_number(const char *dir, const char *name, const char *label)
{
	char path[PATH_MAX], text[4096], *end;
	const char *at;
	uint64_t n;

	(void)snprintf(path, sizeof(path), "%.4000s/%s", dir, name);
	if (proc_read_small(path, text, sizeof(text)) <= 0 || !(at = strstr(text, label)))
		return UINT64_MAX;
	at += strlen(label);
	n = strtoull(at, &end, 10);
	return end == at ? UINT64_MAX : n;
}

/* Returns bytes, or the least room that the limit leaves in the caller's cgroup and those above it. */
static uint64_t
least_room(const struct limit *h, uint64_t bytes)
{
	const char *mount = h->controller ? PROCFS_CGROUP_ROOT "/memory" : PROCFS_CGROUP_ROOT;
	char cgroup[PATH_MAX / 2], dir[PATH_MAX];

	if (procfs_own_cgroup(h->controller, cgroup, sizeof(cgroup)) < 0)
		return bytes;
	(void)snprintf(dir, sizeof(dir), "%s%s/", mount, cgroup);
	for (char *slash; (slash = strrchr(dir + strlen(mount), '/'));) {
		uint64_t limit, used;

		*slash = '\0';
		limit = read_number(dir, h->limit_file, "");
		if (limit == UINT64_MAX)
			continue;
		used = h->used_file ? read_number(dir, h->used_file, h->used_label) : 0;
		if (used == UINT64_MAX)
			used = 0; /* an unreadable file is no evidence of a shortage */
		limit = used < limit ? limit - used : 0;
		bytes = limit < bytes ? limit : bytes;
	}
	return bytes;
}

uint64_t
freemem_bytes(void)
{
	uint64_t kib = 0;

	(void)procfs_field(PROCFS_ROOT, "meminfo", "MemAvailable:", 10, &kib);
	return least_room(&memory_v1, least_room(&memory_v2, kib * 1024));
}

uint64_t
freemem_limit_bytes(void)
{
	struct limit v1 = memory_v1, v2 = memory_v2;
	uint64_t kib = 0;

	v1.used_file = v2.used_file = NULL;
	(void)procfs_field(PROCFS_ROOT, "meminfo", "MemTotal:", 10, &kib);
	return least_room(&v1, least_room(&v2, kib * 1024));
}

uint64_t
freemem_with_swap_bytes(void)
{
	uint64_t kib;

	if (procfs_field(PROCFS_ROOT, "meminfo", "SwapFree:", 10, &kib) < 0)
		return UINT64_MAX;
	return least_room(&memory_and_swap_v1, freemem_bytes() + least_room(&swap_v2, kib * 1024));
}
