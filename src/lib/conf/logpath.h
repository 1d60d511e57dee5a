/*
 * logpath: decides where a log with a relative path is.
 *
 * The path starts at the project's directory with its links, such as /srv/shop/current. The real directory would
 * not do: it is pruned after a few deploys, and it hides a user's link from lib/linux/safepath.h.
 *
 * That link may lead to a refused release, which lacks the log's directory. The path then starts at the release
 * that runs. If the project's directory itself is missing, the path starts at the master's working directory.
 */
#ifndef BROOD_LIB_CONF_LOGPATH_H
#define BROOD_LIB_CONF_LOGPATH_H

#include <limits.h>
#include <stdbool.h>

#include "lib/linux/safepath.h"

#define LOGPATH_MAX (2 * PATH_MAX) /* so a path that is cut short is too long to be opened */

struct log_origin {
	const char *project; /* absolute, as the user names it; NULL: the working directory */
	char release[PATH_MAX]; /* where it used to lead, if that has changed; or "" */
	struct safepath rule; /* the log's user, and the links that led to `release` */
	bool makes_directory; /* log_mkdir */
};

/* Returns the path by which to open the log, which is either `full` or path itself. path may be NULL, and so may
 * origin. Changes no file, and refuses nothing: that is left to whoever opens the result. */
const char *logpath_locate(
    const struct log_origin *origin, const char *path, char full[static LOGPATH_MAX]);

#endif
