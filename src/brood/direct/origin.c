/*
 * origin: every app's memo has a full copy, so there is no other state to save, roll back or delete.
 */
#include "brood/direct/origin.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "brood/import/import.h"
#include "brood/start/project.h"
#include "lib/client/member.h"
#include "lib/proto/fields.h"
#include "lib/proto/foreign.h"
#include "lib/util/cwd.h"
#include "lib/util/mem.h"

bool
origin_is_same_file(const char *a, const char *b)
{
	struct stat x, y;

	if (stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino)
		return true;
	return project_is_other_release(a, b);
}

/* name may also be a whole NAME=VALUE entry. */
const char *
origin_get_variable(const struct origin *o, const char *name)
{
	size_t len = strcspn(name, "=");

	for (char *const *entry = o->environment.items; entry && *entry; entry++)
		if (strncmp(*entry, name, len) == 0 && (*entry)[len] == '=')
			return *entry + len + 1;
	return NULL;
}

static void
add_unless_set(struct origin *o, const char *entry)
{
	if (entry && strchr(entry, '=') && !origin_get_variable(o, entry))
		words_add(&o->environment, entry);
}

static void
add_own_variables(struct origin *o)
{
	struct words own = {0};

	foreign_add_passable(&own, environ);
	for (size_t i = 0; i < own.len; i++)
		add_unless_set(o, own.items[i]);
	o->environment.failed |= own.failed;
	words_free(&own);
}

static void
recall_memo(struct origin *o, const json_t *memo)
{
	const json_t *environment = json_object_get(memo, "environment");
	const char *directory = text_of(memo, "directory");

	for (size_t i = 0; i < json_array_size(environment); i++)
		add_unless_set(o, json_string_value(json_array_get(environment, i)));
	/* Relative paths in a new release's file must not lead into the old release. */
	if (!o->directory && access(directory, F_OK) == 0 &&
	    !project_is_other_release(o->file, text_of(memo, "source")))
		o->directory = mem_strdup(directory);
}

static int
find_apps(struct origin *o, json_t *roster)
{
	const char *name;
	json_t *entry;
	int r = 0;

	json_object_foreach(roster, name, entry)
	{
		json_t *memo = json_deep_copy(json_object_get(entry, "memo"));
		const char *source;

		fields_restore_texts(memo);
		source = text_of(memo, "source");
		if (*source && origin_is_same_file(o->file, source)) {
			r |= json_object_set(o->apps, name, entry);
			recall_memo(o, memo);
		}
		json_decref(memo);
	}
	return r < 0 ? -ENOMEM : 0;
}

int
origin_load(const char *file, json_t *roster, bool updates_env, struct origin *ret)
{
	char *cwd = cwd_as_linked(getenv("PWD"));
	int r;

	*ret = (struct origin){0};
	if (!cwd)
		return -errno;
	ret->file = import_path(cwd, file);
	ret->apps = json_object();
	if (updates_env)
		add_own_variables(ret);
	r = ret->file ? find_apps(ret, roster) : -ENOMEM;
	if (ret->environment.len == 0)
		add_own_variables(ret);
	if (ret->directory)
		mem_free(cwd);
	else
		ret->directory = cwd;
	return ret->environment.failed ? -ENOMEM : r;
}

void
origin_done(struct origin *o)
{
	mem_free(o->file);
	mem_free(o->directory);
	words_free(&o->environment);
	json_decref(o->apps);
}

void
origin_add_to_memo(const struct origin *o, json_t *memo)
{
	json_t *environment = json_array();

	for (size_t i = 0; i < o->environment.len; i++)
		(void)json_array_append_new(environment, fields_text(o->environment.items[i]));
	(void)json_object_set_new(memo, "environment", environment);
	(void)json_object_set_new(memo, "directory", fields_text(o->directory));
}
