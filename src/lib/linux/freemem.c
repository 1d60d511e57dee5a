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

struct hierarchy {
	const char *controller; /* NULL = version 2 */
	const char *mount, *limit_file, *used_label;
};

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

static uint64_t
least_room(const struct hierarchy *h, const char *cgroup, uint64_t bytes)
{
	char dir[PATH_MAX];

	(void)snprintf(dir, sizeof(dir), "%s%s/", h->mount, cgroup);
	for (char *slash; (slash = strrchr(dir + strlen(h->mount), '/'));) {
		uint64_t limit, used;

		*slash = '\0';
		limit = read_number(dir, h->limit_file, "");
		if (limit == UINT64_MAX)
			continue;
		used = read_number(dir, "memory.stat", h->used_label);
		limit = used < limit ? limit - used : 0;
		bytes = limit < bytes ? limit : bytes;
	}
	return bytes;
}

uint64_t
freemem_bytes(void)
{
	static const struct hierarchy hierarchies[] = {
	    {"memory", PROCFS_CGROUP_ROOT "/memory", "memory.limit_in_bytes", "total_rss "},
	    {NULL, PROCFS_CGROUP_ROOT, "memory.max", "anon "},
	};
	char cgroup[PATH_MAX / 2];
	uint64_t kib = 0;

	(void)procfs_field(PROCFS_ROOT, "meminfo", "MemAvailable:", 10, &kib);
	for (size_t i = 0; i < sizeof(hierarchies) / sizeof(*hierarchies); i++)
		if (procfs_own_cgroup(hierarchies[i].controller, cgroup, sizeof(cgroup)) == 0)
			return least_room(&hierarchies[i], cgroup, kib * 1024);
	return kib * 1024;
}
