/*
 * Resolves the symbolic links that lead to an app's release.
 */
#include "broodd/links.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "broodd/configure.h"
#include "broodd/core/cluster.h"
#include "broodd/core/relink.h"
#include "broodd/launch/launch.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "lib/util/fnv.h"

/* Resolves name as seen from base. Returns false if there is no such file. */
static bool
resolve(const char *base, const char *name, char ret[PATH_MAX])
{
	char path[PATH_MAX];
	int len = snprintf(path, sizeof(path), "%s/%s", name[0] == '/' ? "" : base, name);

	return len < (int)sizeof(path) && realpath(path, ret) != NULL;
}

uint64_t
links_resolve(const struct loop *l, const struct conf_app *app)
{
	/* The master's own directory may have been reached through the link, too. */
	const char *base = l->options.directory ? l->options.directory : ".";
	char directory[PATH_MAX], file[PATH_MAX];
	uint64_t hash = FNV_BEGIN;

	if (!resolve(base, app->directory ? app->directory : ".", directory))
		return hash;
	hash = fnv_add(hash, directory, strlen(directory));
	for (char *const *word = app->argv; word && *word; word++)
		if (resolve(directory, *word, file))
			hash = fnv_add(hash, file, strlen(file));
	return hash | 1;
}

bool
links_have_moved(const struct loop *l, const struct launch *launch)
{
	const char *base = l->options.directory ? l->options.directory : ".";
	const struct conf_app *app = launch->app;
	char directory[PATH_MAX];
	bool has_moved = resolve(base, app->directory ? app->directory : ".", directory) &&
	                 strcmp(directory, launch->directory) != 0;

	/* links_resolve() would also change when the program creates a file that its command names. */
	for (size_t i = 0; app->argv[i] && !has_moved; i++)
		has_moved = pinned_word(&launch->files, app->argv, i) != NULL;
	return has_moved || pinned_link_has_moved(&launch->files);
}

void
links_note(struct loop *l, struct launch *launch, uint64_t target)
{
	struct launch *la;

	launch->link_target = target;
	LAUNCHES_FOREACH_OF (l->launches, launch->app->name, la)
		la->link_seen = target;
}

int
links_follow(struct loop *l, struct launch *launch, struct err *e)
{
	uint64_t target = links_resolve(l, launch->app);
	int r;

	if (target == launch->link_seen && target != launch->link_target)
		return 0;
	r = launch_follow_links(l, launch, e);
	if (r == 0)
		links_note(l, launch, target);
	return r;
}

void
links_before_event(struct loop *l, const struct event *ev)
{
	const struct worker *w;
	struct launch *launch;

	if (ev->kind != EVENT_EXITED || ev->exited.end.code != 0)
		return;
	w = core_find_worker(l->core, ev->worker);
	if (!w || !relink_applies(w))
		return;
	launch = w->app->generation->launch;
	if (links_resolve(l, launch->app) != launch->link_seen)
		configure_relink(l, launch);
}
