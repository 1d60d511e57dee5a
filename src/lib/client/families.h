/*
 * families: what processes use, each with its descendants. This program reads it from /proc itself, and
 * can begin before the masters have said which processes are workers.
 */
#ifndef BROOD_CLI_FAMILIES_H
#define BROOD_CLI_FAMILIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct families;

struct family_usage {
	uint64_t
	    ticks; /* of sysconf(_SC_CLK_TCK): CPU time so far, with that of descendants that were waited for */
	uint64_t pages; /* of sysconf(_SC_PAGESIZE): resident memory */
	uint64_t
	    memory_bytes; /* proportional set size; the resident size where that is not readable */
};

/* Returns an empty set, or NULL without memory. All other functions take NULL for an empty set. */
struct families *families_new(void);
/* Waits for the other thread if there is one. */
void families_free(struct families *f);

/* Adds a process before families_begin(). Without memory it is left out. */
void families_add(struct families *f, pid_t pid);
/* The same for all children of a process. */
void families_add_children_of(struct families *f, pid_t pid);
/* Begins to read in a second thread if the set is worth one. */
void families_begin(struct families *f);
/* Reads what is still to read, and returns when the other thread is ready, too. */
void families_finish(struct families *f);
/* Returns true if the process was added. Only after families_begin(). */
bool families_has(const struct families *f, pid_t pid);
/* Returns what a process and its descendants used; NULL if the set does not have it, or if it had gone.
 * The answer lives as long as the set. Only after families_finish(). */
const struct family_usage *families_get(const struct families *f, pid_t pid);

#endif
