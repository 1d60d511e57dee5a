/*
 * project: identifies an instance by its file. Paths are followed at the time of the command, since
 * a link in them may lead to another release than when the master started.
 */
#include "brood/start/project.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "brood/cli.h"
#include "brood/import/import.h"
#include "brood/resolve.h"
#include "brood/start/conffile.h"
#include "brood/start/saved.h"
#include "lib/client/member.h"
#include "lib/util/cwd.h"
#include "lib/util/mem.h"

#define DEFAULT_NAME "brood"

bool
project_is_procfile(const char *path)
{
	return strcmp(path_base(path), "Procfile") == 0 || word_begins(path_base(path), "Procfile.");
}

static bool
is_same_file(const char *a, const char *b)
{
	struct stat x, y;

	return a && b && stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev &&
	       x.st_ino == y.st_ino;
}

/* Returns the absolute path of the master's file, or NULL if it has none. The caller frees it. */
static char *
file_of_master(struct instance *in)
{
	struct failure ignored = {0};
	bool has_file = in->state == INSTANCE_RUNNING &&
	                instance_get_status(in, 0, &ignored) == 0 &&
	                !json_is_true(json_object_get(in->status, "adhoc"));
	struct str path = {0};

	failure_done(&ignored);
	if (has_file && *text_of(in->status, "config") != '/')
		str_addf(&path, "%s/", text_of(in->status, "directory"));
	if (has_file)
		str_add(&path, text_of(in->status, "config"));
	return path.data;
}

static bool
runs_from(struct instance *in, const char *file)
{
	char *path = file_of_master(in);
	bool same = is_same_file(path, file);

	mem_free(path);
	return same;
}

/* --- finding the master --------------------------------------------------------------------- */

static int
find_by_file(struct target *t, struct instance_scope scope, struct failure *f)
{
	struct instance_list l;
	struct instance *found = NULL;
	int r = 0;

	if (instance_list_scan(scope, NULL, true, &l, f) < 0)
		return -1;
	for (size_t i = 0; i < l.len && r >= 0; i++) {
		if (!runs_from(&l.items[i], t->file))
			continue;
		if (found)
			r = failure_set(f, CLI_USAGE,
			    "%s and %s both run from %s; choose one with -i NAME", found->name,
			    l.items[i].name, t->file);
		found = &l.items[i];
	}
	if (r == 0 && found) {
		t->instance = instance_take(found);
		r = 1;
	}
	instance_list_done(&l);
	return r;
}

static int
find_master(struct target *t, struct instance_scope scope, struct failure *f)
{
	if (!t->instance_name)
		return find_by_file(t, scope, f);
	if (instance_pick(scope, NULL, &t->instance, f) < 0) {
		if (!t->file || f->exit_code != CLI_NO_MASTER)
			return -1;
		failure_done(f);
		*f = (struct failure){0};
		return 0;
	}
	if (!t->file || runs_from(&t->instance, t->file))
		return 1;
	return failure_set(f, CLI_USAGE, "%s runs from %s, not from %s", t->instance_name,
	    text_of(t->instance.status, "config"), t->file);
}

int
project_find_master(const struct cli *cli, struct target *t, struct failure *f)
{
	static char own_dir[PATH_MAX]; /* t->instance points to it */
	const struct rundir_places own = {.at = {own_dir}, .len = 1, .own = 1, .is_given = true};
	struct instance_scope scope = target_scope(cli, t);
	int r = find_master(t, scope, f);
	struct conf *conf = r == 0 ? conffile_load(t->file, NULL) : NULL;

	if (conf && conf->master.run_dir) {
		(void)snprintf(own_dir, sizeof(own_dir), "%s", conf->master.run_dir);
		scope.places = &own;
		r = find_master(t, scope, f);
	}
	conf_unref(conf);
	return r;
}

/* --- naming --------------------------------------------------------------------------------- */

/* Cuts an absolute path down to the project's directory. */
static char *
cut_to_root(char *directory)
{
	char *slash = directory ? strrchr(directory, '/') : NULL;

	if (!slash)
		return directory;
	*slash = '\0';
	if (word_ends(directory, "/releases"))
		*strrchr(directory, '/') = '\0';
	else if (strcmp(slash + 1, "current") != 0)
		*slash = '/';
	return directory;
}

bool
project_is_same(const char *a, const char *b)
{
	char *x = cut_to_root(mem_strdup(a)), *y = cut_to_root(mem_strdup(b));
	bool same = x && y && (strcmp(x, y) == 0 || is_same_file(x, y));

	mem_free(x);
	mem_free(y);
	return same;
}

/* Returns the absolute directory of a file, as the user names it, or NULL. The caller frees it. */
static char *
directory_of(const char *file)
{
	char *cwd = cwd_as_named(getenv("PWD")), *path = import_path(cwd ? cwd : "/", file);
	char *slash = path ? strrchr(path, '/') : NULL;

	if (slash)
		*slash = '\0';
	mem_free(cwd);
	return path;
}

/* Returns true if other, which may be NULL, is this file, or this file in another release. */
static bool
is_own_file(const char *file, const char *other)
{
	char *a = directory_of(file), *b = other ? directory_of(other) : NULL;
	bool same =
	    is_same_file(file, other) ||
	    (a && b && strcmp(path_base(file), path_base(other)) == 0 && project_is_same(a, b));

	mem_free(a);
	mem_free(b);
	return same;
}

/* Adds each name that is in use to `names`, as true if it is this project's. A running master counts
 * more than a saved instance. */
static void
list_names(const struct cli *cli, const char *own, json_t *names)
{
	struct failure ignored = {0};
	struct instance_list running;
	struct saved_list saved;

	(void)saved_list_scan(cli, &saved, &ignored);
	for (const struct saved *s = saved.items; s && s < saved.items + saved.len; s++)
		(void)json_object_set_new(names, s->name,
		    json_boolean(s->is_file && is_own_file(own, s->command)));
	(void)instance_list_scan(cli_scope(cli), NULL, true, &running, &ignored);
	for (size_t i = 0; i < running.len; i++) {
		struct instance *in = &running.items[i];
		char *file = file_of_master(in);

		/* A master that does not answer may be this project's. Its name makes the start fail,
		 * whereas another would start the apps twice. */
		if (in->state == INSTANCE_RUNNING)
			(void)json_object_set_new(
			    names, in->name, json_boolean(is_own_file(own, file)));
		else if (in->state == INSTANCE_SILENT && !json_object_get(names, in->name))
			(void)json_object_set_new(names, in->name, json_true());
		mem_free(file);
	}
	saved_list_done(&saved);
	instance_list_done(&running);
	failure_done(&ignored);
}

/* Tries "brood", "shop", "shop-2" and so on: first for one that the project has, then for a free one. */
void
project_name_by_directory(const struct cli *cli, const char *file, char name[NAMING_SIZE])
{
	char *root = cut_to_root(directory_of(file)), base[NAMING_SIZE], tried[NAMING_SIZE];
	json_t *names = json_pack("{s:b}", "all", 0);

	list_names(cli, file, names);
	naming_from_text(root ? root : "", base);
	*name = '\0';
	for (unsigned n = 0; n < json_object_size(names) + 100; n++) {
		const json_t *is_own;

		if (n < 2)
			(void)snprintf(tried, sizeof(tried), "%s", n == 0 ? DEFAULT_NAME : base);
		else
			(void)snprintf(tried, sizeof(tried), "%.37s-%u", base, n);
		is_own = json_object_get(names, tried);
		if (json_is_true(is_own) || (!is_own && !*name))
			memcpy(name, tried, sizeof(tried));
		if (json_is_true(is_own))
			break;
	}
	json_decref(names);
	mem_free(root);
}

void
project_name(const struct cli *cli, const struct target *t, const struct conf *conf, char name[NAMING_SIZE])
{
	const char *given = t->instance_name ? t->instance_name : conf->master.name;
	const char *base = path_base(t->file);
	bool has_ending = word_ends(base, ".conf") && strcmp(base, "all.conf") != 0;

	if (given)
		(void)snprintf(name, NAMING_SIZE, "%s", given);
	else if (strcmp(base, DEFAULT_NAME ".conf") == 0 && !conf->master.run_dir)
		project_name_by_directory(cli, t->file, name);
	else
		(void)snprintf(name, NAMING_SIZE, "%.*s",
		    (int)(strlen(base) - (has_ending ? strlen(".conf") : 0)), base);
}
