/*
 * releaselink: finds the release links (release.h) in paths, and replaces those that have moved.
 */
#ifndef BROOD_LAUNCH_RELEASELINK_H
#define BROOD_LAUNCH_RELEASELINK_H

#include <limits.h>
#include <stddef.h>

struct release;
struct safepath;
struct release_source;

/* The kind of file at the end of a path decides which of its links count. */
enum path_end {
	PATH_TO_ANYTHING, /* only those that are release links anywhere */
	PATH_TO_INTERPRETER, /* also the project's own links to directories */
	PATH_TO_CODE, /* all */
};

/* Adds the release links in an absolute path to r. Sets r->is_incomplete without memory. */
void release_add_links(
    struct release *r, const struct release_source *from, const char *path, enum path_end end);

/* Returns true if the i-th link leads elsewhere now, and its old target still exists. */
bool release_link_has_moved(const struct release *r, size_t i);
/* Returns true if some link does. */
bool release_has_moved(const struct release *r);

/* Writes to ret where an absolute path led when r was resolved, whether or not its links have moved since. Other links
 * stay in it. Returns false if the path has none of r's links, or if that target is gone. */
bool release_resolve_links(const struct release *r, const char *path, char ret[static PATH_MAX]);

/* The next functions replace each link that has moved with its old target. They take a string from
 * malloc(), which may be NULL, and return one. They return NULL without memory. */

/* path is one path, as seen from directory. */
char *release_pin_path(const struct release *r, const char *directory, char *path);
/* text is the value of a variable. */
char *release_pin_text(const struct release *r, char *text);
/* Does that to each word of a command, which must not be empty. Returns 0 or -ENOMEM. */
int release_pin_command(const struct release *r, char **argv);
/* Counts in rule the release links that led to path, which is a real path. */
void release_count_links(const struct release *r, const char *path, struct safepath *rule);

#endif
