/*
 * usage: the CPU time and memory of workers, which this program reads from /proc itself.
 */
#ifndef BROOD_CLI_USAGE_H
#define BROOD_CLI_USAGE_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

struct instance;

struct tree_usage {
	json_int_t cpu_ms, rss_bytes, memory_bytes; /* see usage_add() */
};

#define USAGE_TREE_MAX 1024 /* processes per worker */

/* Sums the usage of a process and its descendants, and lists them in pids. Returns how many there are, or 0 if the
 * process is gone. */
size_t usage_of_tree(pid_t root, pid_t pids[USAGE_TREE_MAX], struct tree_usage *ret);

/* Adds the members cpu_ms (CPU time so far), rss_bytes (resident memory) and memory_bytes (the same with shared
 * pages divided among their users) to each worker object in the status of items[0..len). They count the
 * worker with its living descendants. The memory includes its orphans; cpu_ms also has those that ended and were
 * waited for. Adds nothing where the pids of the master are not pids of this process: in another pid namespace
 * they would be those of other processes. Also adds open_fds and max_fds, of the process that is closest to its
 * descriptor limit, and does what ownports_add() does. */
void usage_add(const struct instance *items, size_t len);

/* Makes these functions call fn in place of proc_pss_bytes(). */
void usage_measure_with(uint64_t (*fn)(pid_t pid));

/* Returns true if the pids in the status of a master are pids of this process. */
bool usage_is_visible(const struct instance *in);

/* "45.1M", or "" for 0 bytes. */
const char *usage_memory_text(uint64_t bytes, char buf[32]);

#endif
