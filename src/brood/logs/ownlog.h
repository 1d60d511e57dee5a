/*
 * ownlog: finds errors in the log files that an app writes itself, as Rails does. They may hold anything, so
 * only the end of a regular file is read, with the caller's rights.
 */
#ifndef BROOD_LOGS_OWNLOG_H
#define BROOD_LOGS_OWNLOG_H

#include <jansson.h>

/* Returns a new "files" object (FINDINGS in brood(1)) for an app's status, or NULL if no file has anything to show.
 * usage_is_visible() must be true for its master. */
json_t *ownlog_search(const json_t *app);
/* Returns the result of lasterror_search_finish() for one of `count` files that share the limits on reading,
 * or NULL if it cannot be read or has nothing to show. */
json_t *ownlog_search_file(const char *path, size_t count);

#endif
