/*
 * dirlinks: a text is not parsed, since its syntax is unknown. It is split wherever a shell, an option or a list of
 * paths would end a path.
 */
#include "broodd/launch/dirlinks.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define SEPARATORS " \t\n=:,;'\"()<>|&`"

static bool
follows_cd(const char *text, size_t at)
{
	return at >= 3 && strncmp(text + at - 3, "cd ", 3) == 0 &&
	       (at == 3 || strchr(SEPARATORS, text[at - 4]));
}

size_t
dirlinks_next_path(const char *text, size_t *at)
{
	for (;;) {
		size_t len;

		*at += strspn(text + *at, SEPARATORS);
		len = strcspn(text + *at, SEPARATORS);
		if (len == 0 || memchr(text + *at, '/', len) || follows_cd(text, *at))
			return len;
		*at += len;
	}
}

size_t
dirlinks_find(const char *directory, const char *path, size_t len)
{
	char full[PATH_MAX];
	size_t found = 0;
	struct stat st;

	for (size_t n = 1; n <= len && n < sizeof(full); n++) {
		if ((n < len && path[n] != '/') || path[n - 1] == '/')
			continue;
		if (snprintf(full, sizeof(full), "%s/%.*s", path[0] == '/' ? "" : directory, (int)n,
		        path) >= (int)sizeof(full) ||
		    lstat(full, &st) != 0)
			break;
		if (S_ISLNK(st.st_mode) && stat(full, &st) == 0 && S_ISDIR(st.st_mode))
			found = n;
	}
	return found;
}
