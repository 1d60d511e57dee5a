/*
 * pathscan: finds what may be a path inside an argument, a variable or a shell command. The syntax of
 * the text is unknown, so it is split wherever a shell, an option or a list would end a path.
 */
#ifndef BROOD_LAUNCH_PATHSCAN_H
#define BROOD_LAUNCH_PATHSCAN_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

struct path_scan {
	const char *text;
	bool is_shell; /* a shell parses the text, so `cd` has its meaning */
	size_t at, len; /* the current word */
	bool follows_cd;
	char directory[PATH_MAX]; /* where a relative path leads from, after each `cd` so far */
};

/* text must outlive the scan. directory is absolute. */
void path_scan_begin(struct path_scan *s, const char *text, bool is_shell, const char *directory);
/* Moves to the next word. Returns false at the end of the text. */
bool path_scan_next(struct path_scan *s);
/* Returns true if the word has a slash or follows `cd`. Any other word may mean anything. */
bool path_scan_is_path(const struct path_scan *s);

/* Joins the first len bytes of path to directory, unless path is absolute. Returns false if the result
 * is too long. */
bool path_join_n(const char *directory, const char *path, size_t len, char ret[PATH_MAX]);
/* Returns true if path is directory or lies below it. Compares the texts. */
bool path_is_inside(const char *path, const char *directory);

#endif
