/*
 * pathsearch: lists the places where execvp(3) would look for a command. It touches no files, so each
 * caller decides what counts as a match.
 */
#ifndef BROOD_LIB_UTIL_PATHSEARCH_H
#define BROOD_LIB_UTIL_PATHSEARCH_H

#include <limits.h>
#include <stddef.h>

/* Set the first three members, and leave the rest zero. */
struct path_search {
	const char *name; /* with a slash, it is the only candidate */
	const char *list; /* the value of PATH, in which an empty entry means base; may be NULL */
	const char *base; /* relative candidates start here; NULL leaves them relative */
	bool has_begun;
	char path[PATH_MAX]; /* the current candidate */
	size_t base_len; /* how much of path is base and the slash after it */
};

/* Moves on to the next candidate that fits in s->path. Returns false if there is none. */
bool path_search_next(struct path_search *s);

#endif
