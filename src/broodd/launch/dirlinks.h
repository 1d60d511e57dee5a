/*
 * dirlinks: links to directories that are named inside a text, such as /srv/app/current in the argument
 * --config=/srv/app/current/app.ini, in a variable, or in the script of `sh -c`.
 */
#ifndef BROOD_LAUNCH_DIRLINKS_H
#define BROOD_LAUNCH_DIRLINKS_H

#include <stddef.h>

/* Finds the next word of text that looks like a path: it has a slash, or follows "cd". The search starts at *at.
 * Returns its length and sets *at to its start, or returns 0. */
size_t dirlinks_next_path(const char *text, size_t *at);
/* Returns the length of the longest beginning of path (len bytes, relative to directory) that is a link to a
 * directory, or 0 if there is none. */
size_t dirlinks_find(const char *directory, const char *path, size_t len);

#endif
