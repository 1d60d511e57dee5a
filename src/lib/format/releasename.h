/*
 * releasename: what messages and tables call a release.
 */
#ifndef BROOD_FORMAT_RELEASENAME_H
#define BROOD_FORMAT_RELEASENAME_H

#include <string.h>

/* Returns the part of path after the last "/releases/", or path itself if it has none. */
static inline const char *
release_name(const char *path)
{
	const char *name = path, *at;

	while ((at = strstr(name, "/releases/")) && at[strlen("/releases/")] != '\0')
		name = at + strlen("/releases/");
	return name;
}

#endif
