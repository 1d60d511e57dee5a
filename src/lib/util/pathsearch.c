/*
 * pathsearch: joins the entries of a PATH with the name of a command.
 */
#include "lib/util/pathsearch.h"

#include <stdio.h>
#include <string.h>

bool
path_search_next(struct path_search *s)
{
	if (!s->has_begun && strchr(s->name, '/'))
		s->list = "";
	s->has_begun = true;
	while (s->list) {
		const char *dir = s->list;
		int len = (int)strcspn(dir, ":");
		const char *base = s->base && *(len > 0 ? dir : s->name) != '/' ? s->base : "";

		s->list = dir[len] == ':' ? dir + len + 1 : NULL;
		s->base_len = *base ? strlen(base) + 1 : 0;
		if (snprintf(s->path, sizeof(s->path), "%s%s%.*s%s%s", base, *base ? "/" : "", len,
		        dir, len > 0 ? "/" : "", s->name) < (int)sizeof(s->path))
			return true;
	}
	return false;
}
