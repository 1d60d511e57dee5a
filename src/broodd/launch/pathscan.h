/*
 * pathscan: finds what may be a path inside an argument, a variable or a shell command. The syntax of
 * the text is unknown, so it is split wherever a shell, an option or a list would end a path.
 */
#ifndef BROOD_LAUNCH_PATHSCAN_H
#define BROOD_LAUNCH_PATHSCAN_H

#include <limits.h>
#include <stddef.h>

struct path_scan {
	const char *text;
	bool is_shell; /* a shell parses the text, so `cd` has its meaning */
	bool reads_options; /* the texts are a command, whose directory options count like `cd` */
	size_t at, len; /* the current word */
	bool is_directory; /* it is the operand of `cd` or of such an option */
	bool is_entered; /* and later paths lead from there */
	bool is_whole; /* it is the rest of an argument, so none of its characters is special */
	const struct directory_options *program; /* whose options are being read; or NULL */
	char directory[PATH_MAX]; /* where a relative path leads from, after each `cd` so far */
	unsigned depth; /* of subshells */
	char outer_directory[PATH_MAX]; /* to return to when the last one ends */
};

/* Begins the scan of a command or a variable. directory is absolute. */
void path_scan_begin(struct path_scan *s, const char *directory, bool reads_options);
/* Supplies the value, or the next argument once the last one is used up. It must last as long. */
void path_scan_feed(struct path_scan *s, const char *text, bool is_shell);
/* Moves to the next word. Returns false at the end of the text. */
bool path_scan_next(struct path_scan *s);
/* Returns true if the word has a slash or names a directory to enter. Any other word may mean anything. */
bool path_scan_is_path(const struct path_scan *s);
/* Returns true if the word is the path of an executable file that is an interpreter or a wrapper. */
bool path_scan_is_interpreter(const struct path_scan *s);

/* Joins the first len bytes of path to directory, unless path is absolute. Returns false if the result
 * is too long. */
bool path_join_n(const char *directory, const char *path, size_t len, char ret[PATH_MAX]);
/* Returns true if path is directory or lies below it. Compares the texts. */
bool path_is_inside(const char *path, const char *directory);

#endif
