/*
 * Splits a text into words that may be paths.
 */
#include "broodd/launch/pathscan.h"

#include <stdio.h>
#include <string.h>

#define SEPARATORS " \t\n=:,;'\"()<>|&`"

void
path_scan_begin(struct path_scan *s, const char *text, bool is_shell, const char *directory)
{
	s->text = text;
	s->is_shell = is_shell;
	s->at = s->len = 0;
	s->follows_cd = false;
	(void)snprintf(s->directory, sizeof(s->directory), "%s", directory);
}

bool
path_scan_next(struct path_scan *s)
{
	const char *word = s->text + s->at;
	char next[PATH_MAX];

	if (s->follows_cd && path_join_n(s->directory, word, s->len, next))
		memcpy(s->directory, next, strlen(next) + 1);
	s->follows_cd = s->is_shell && s->len == strlen("cd") && strncmp(word, "cd", s->len) == 0;
	s->at += s->len;
	s->at += strspn(s->text + s->at, SEPARATORS);
	s->len = strcspn(s->text + s->at, SEPARATORS);
	return s->len > 0;
}

bool
path_scan_is_path(const struct path_scan *s)
{
	return s->follows_cd || memchr(s->text + s->at, '/', s->len);
}

bool
path_join_n(const char *directory, const char *path, size_t len, char ret[PATH_MAX])
{
	bool is_absolute = path[0] == '/';

	return len < PATH_MAX && snprintf(ret, PATH_MAX, "%s%s%.*s", is_absolute ? "" : directory,
	                             is_absolute ? "" : "/", (int)len, path) < PATH_MAX;
}

bool
path_is_inside(const char *path, const char *directory)
{
	size_t len = strlen(directory);

	return strncmp(path, directory, len) == 0 && (path[len] == '\0' || path[len] == '/');
}
