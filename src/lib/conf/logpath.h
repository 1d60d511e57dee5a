/*
 * logpath: decides where a log with a relative path is.
 *
 * If brood.conf is part of the release, the path starts at the release that serves. A link such as
 * /srv/shop/current would not do: it moves before a deploy, and may lead to a release that is refused and deleted.
 *
 * Otherwise, or if that release lacks the log's directory, the path starts at the project's directory with its links.
 * If the log's directory is missing there, the path starts at the release that runs. If the project's directory
 * itself is missing, the path starts at the master's working directory.
 */
#ifndef BROOD_LIB_CONF_LOGPATH_H
#define BROOD_LIB_CONF_LOGPATH_H

#include <limits.h>

#include "lib/linux/safepath.h"

#define LOGPATH_MAX (2 * PATH_MAX) /* so a path that is cut short is too long to be opened */

struct log_origin {
	const char *project; /* absolute, as the user names it; NULL: the working directory */
	char release[PATH_MAX]; /* where it led for the release that runs; or "" */
	bool is_pinned; /* logs belong in `release`, which is otherwise only the second choice */
	struct safepath rule; /* the log's user, and the links that led to `release` */
	bool makes_directory; /* log_mkdir */
};

/* Returns the path by which to open the log, which is either `full` or path itself. path may be NULL, and so may
 * origin. Changes no file, and refuses nothing: that is left to whoever opens the result. */
const char *logpath_locate(
    const struct log_origin *origin, const char *path, char full[static LOGPATH_MAX]);
/* If origin pins a relative path to a release, returns `full` with the path through the project's links. That one is
 * the same for every release, and outlives them. Otherwise returns NULL. */
const char *logpath_linked(
    const struct log_origin *origin, const char *path, char full[static LOGPATH_MAX]);

#endif
