/*
 * pinned: the files that a generation was prepared from, as they were then.
 *
 * A path may lead through a link to a release (current -> releases/7), and the user may change that
 * link at any time. A rollout resolves the path again. Until then, and after a rollout that failed,
 * all workers of the generation run the release that the generation was prepared from.
 */
#ifndef BROOD_LAUNCH_PINNED_H
#define BROOD_LAUNCH_PINNED_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct conf_app;
struct pinned_file;

/* All zero is an empty one. */
struct pinned {
	struct pinned_file *files;
	size_t len;
	const char *directory;
};

/* Remembers program and directory (real paths; directory must live as long as p), each word of
 * argv that names a file, and each link to a directory inside those words or the app's variables, as seen
 * from directory. 0 or -ENOMEM; pinned_done() in both cases. */
int pinned_init(struct pinned *p, const struct conf_app *app, char *const argv[],
    const char *program, const char *directory);
void pinned_done(struct pinned *p);

/* Returns true if all paths still lead to the same files (device, inode, size, time of change) as
 * when p was made. If not, *ret_path is the first path that does not; it lives as long as p. */
bool pinned_is_intact(const struct pinned *p, const char **ret_path);

/* Returns the path that a worker gets instead of argv[i] if argv[i] leads to another file now.
 * Returns NULL if the worker gets argv[i] itself. The path lives as long as p. */
const char *pinned_word(const struct pinned *p, char *const argv[], size_t i);

/* Returns the real path of the first linked directory whose link is named "current", or else the directory. */
const char *pinned_release(const struct pinned *p);
/* Returns true if a link to a directory leads elsewhere now. */
bool pinned_link_has_moved(const struct pinned *p);
/* Takes over text (from malloc(); may be NULL), and returns it with each such link replaced by the directory that
 * it led to. Returns NULL if out of memory. */
char *pinned_text(const struct pinned *p, char *text);

/* Returns the files for the snapshot, as a new reference. */
json_t *pinned_save(const struct pinned *p);
/* Replaces the files of p with those that another master saved. Returns 0, or -EINVAL or -ENOMEM with p unchanged. */
int pinned_load(struct pinned *p, const json_t *list);

#endif
