/*
 * releasename: what messages and tables call a release.
 */
#ifndef BROOD_FORMAT_RELEASENAME_H
#define BROOD_FORMAT_RELEASENAME_H

#include "lib/util/projectdir.h"

/* Returns the part of path after the last "/releases/", or path itself if it has none. */
static inline const char *
release_name(const char *path)
{
	return project_split(path, PROJECT_REAL).name;
}

#endif
