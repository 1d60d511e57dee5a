/*
 * projectdir: the directory that holds `current` and `releases` belongs to one project with all its releases.
 */
#ifndef BROOD_BASE_PROJECTDIR_H
#define BROOD_BASE_PROJECTDIR_H

#include <stdbool.h>

/* Cuts DIR/current and DIR/releases/NAME down to DIR, in place. directory is absolute or NULL, and is returned. */
char *project_cut_to_root(char *directory);
/* Returns true if two absolute directories are the same, or belong to the same project. */
bool project_is_same(const char *a, const char *b);

#endif
