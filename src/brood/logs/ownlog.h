/*
 * ownlog: finds errors in the log files that an app writes itself, as Rails does. They may hold anything, so
 * only the end of a regular file is read, with the caller's rights.
 */
#ifndef BROOD_LOGS_OWNLOG_H
#define BROOD_LOGS_OWNLOG_H

#include <jansson.h>
#include <sys/types.h>

typedef bool ownlog_filter_fn(const void *arg, const char *path);

/* Sets "files" and "omitted_files" (brood-protocol(7)) for an app's status; usage_is_visible() must be true for its
 * master. Asks may_read before each access to a file. Leaves descriptors open, so call it in a child. */
void ownlog_search(json_t *details, const json_t *app, ownlog_filter_fn *may_read, const void *arg);
/* Returns the result of lasterror_search_finish() for one of `count` files that share the limits on reading,
 * or NULL if it cannot be read or has nothing to show. user: see logfile_open(). */
json_t *ownlog_search_file(const char *path, uid_t user, size_t count);

#endif
