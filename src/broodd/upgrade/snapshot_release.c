/*
 * An old launch has its real "directory", and may have "files": [real path, path as found, word, ...]. The
 * release is resolved on disk, its links are pointed back at those paths, and it is resolved again.
 */
#include "broodd/upgrade/snapshot_release.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broodd/launch/pathscan.h"
#include "broodd/launch/release.h"
#include "broodd/loop/loop.h"
#include "lib/conf/conf.h"
#include "lib/util/mem.h"
#include "lib/util/projectdir.h"

/* `now` lies below `target`. Returns the length of the same part of `then`, or 0 if they end differently. */
static size_t
measure_old_target(const char *target, const char *now, const char *then)
{
	const char *rest = now + strlen(target);

	return path_is_inside(now, target) && word_ends(then, rest) ? strlen(then) - strlen(rest)
	                                                            : 0;
}

/* Returns a copy of what the i-th link led to, or NULL if the snapshot does not say. */
static char *
find_old_target(const struct release *now, size_t i, const json_t *saved, const char *directory)
{
	const json_t *files = json_object_get(saved, "files");
	size_t len = measure_old_target(now->targets.items[i], now->directory, directory);

	for (size_t k = 0; k < json_array_size(files); k++) {
		const char *real = json_string_value(json_array_get(json_array_get(files, k), 0));
		const char *found = json_string_value(json_array_get(json_array_get(files, k), 1));

		if (real && found && strcmp(real, found) != 0 &&
		    strcmp(path_base(found), path_base(now->links.items[i])) == 0)
			return mem_strdup(real);
	}
	return len > 0 ? mem_strndup(directory, len) : NULL;
}

/* Without a link, the project was deployed from the directory of that release. */
static void
move_origin_back(struct release *now, const struct conf_app *app, const char *directory)
{
	struct project_path then = project_split(directory, PROJECT_REAL);
	struct project_path at = project_split(now->base, PROJECT_REAL);
	char base[PATH_MAX], file[PATH_MAX];

	if (at.release_len > 0 && then.release_len > 0 && project_has_both(now->base, directory))
		(void)snprintf(
		    base, sizeof(base), "%.*s%s", (int)then.release_len, directory, at.remainder);
	else if (!app->directory)
		(void)snprintf(base, sizeof(base), "%s", directory);
	else
		return;
	if (now->file && path_is_inside(now->file, now->base) &&
	    snprintf(file, sizeof(file), "%s%s", base, now->file + strlen(now->base)) < PATH_MAX &&
	    access(file, F_OK) == 0)
		(void)release_set_origin(now, file, base);
}

static void
point_back(
    struct release *now, const json_t *saved, const struct conf_app *app, const char *directory)
{
	bool is_linked = false;

	for (size_t i = 0; i < now->links.len; i++) {
		char *target = find_old_target(now, i, saved, directory);

		if (!target)
			continue;
		is_linked |= strcmp(target, now->targets.items[i]) != 0;
		mem_free(now->targets.items[i]);
		now->targets.items[i] = target;
	}
	if (!is_linked && now->id.code != 0)
		move_origin_back(now, app, directory);
}

struct release *
snapshot_release_load(const struct loop_options *o, const json_t *saved, const struct conf_app *app)
{
	const char *directory = json_string_value(json_object_get(saved, "directory"));
	struct release_source from = {
	    .file = o->adhoc ? NULL : o->source.path, .base = o->directory ? o->directory : "."};
	struct release *now, *r = release_load(json_object_get(saved, "release"), app);

	if (r)
		return r;
	now = release_find(&from, app);
	/* The oldest masters did not save the program, without which a missing directory cannot be kept. */
	if (!now || !directory ||
	    (!json_object_get(saved, "program") && access(directory, F_OK) != 0))
		return now;
	point_back(now, saved, app, directory);
	from = (struct release_source){.file = now->file,
	    .base = now->base,
	    .known = now,
	    .directory = directory,
	    .is_pinned = true};
	r = release_find(&from, app);
	release_unref(now);
	return r;
}
