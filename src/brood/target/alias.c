/*
 * alias: see the header. Old names count only for masters that `brood run` or `brood start --
 * COMMAND` started: in a configuration file the user chose the names.
 */
#include "brood/target/alias.h"

#include <stdlib.h>
#include <string.h>

#include "brood/cli/cli.h"
#include "brood/target/recipe.h"
#include "brood/target/resolve.h"
#include "lib/client/target.h"

#define NAME_SIZE 64

static bool
is_named_by_us(const struct instance *in)
{
	return in->state == INSTANCE_RUNNING &&
	       json_is_true(json_object_get(client_hello(in->client), "adhoc"));
}

/* Returns true if the app had this name before, which was that of the program that it runs. */
static bool
had_name(const json_t *app, const char *name, size_t len)
{
	const char *program = json_string_value(json_object_get(app, "program"));
	char old[NAME_SIZE];

	if (!program || !*program)
		return false;
	recipe_name_from_command(program, old, sizeof(old));
	return strlen(old) == len && memcmp(old, name, len) == 0;
}

/* Returns the app of the instance that text ("node", "node.2") named before, or NULL. *ret_slot is
 * the part for the slot: ".2" or "". These masters have only one app. */
static const json_t *
find_app(const struct instance *in, const char *text, const char **ret_slot)
{
	const json_t *app = target_only_app(in->status);
	size_t len = strlen(text);

	*ret_slot = text + len;
	if (!app || had_name(app, text, len))
		return app;
	if (!target_may_be_slot(text))
		return NULL;
	*ret_slot = strrchr(text, '.');
	return had_name(app, text, (size_t)(*ret_slot - text)) ? app : NULL;
}

static const char *
name_of(const json_t *app)
{
	const char *name = json_string_value(json_object_get(app, "name"));

	return name ? name : "";
}

/* Returns true if `-i name`, or an app called name, meant this instance before. */
static bool
is_meant(struct instance *in, const char *name, bool is_instance)
{
	struct failure ignored = {0};
	const json_t *app = NULL;
	const char *slot = "";

	if (is_named_by_us(in) && instance_get_status(in, 0, &ignored) == 0)
		app = find_app(in, name, &slot);
	failure_done(&ignored);
	/* With -i given at its start, the instance never had the program's name. */
	return app && (!is_instance || (!*slot && strcmp(name_of(app), in->name) == 0));
}

/* Picks the instance that had the name before. f holds the error that nothing has the name now; it
 * is cleared if exactly one instance had it. */
static int
pick_by_old_name(
    const struct cli *cli, struct target *t, const char *name, bool is_instance, struct failure *f)
{
	struct instance_list l = {0};
	struct failure ignored = {0};
	struct str names = {0};
	struct instance *found = NULL;
	size_t n = 0;
	int r = -1;

	if (instance_list_scan(target_scope(cli, t), NULL, true, &l, &ignored) == 0)
		for (size_t i = 0; i < l.len; i++)
			if (is_meant(&l.items[i], name, is_instance)) {
				found = &l.items[i];
				str_addf(&names, "%s%s", n++ > 0 ? ", " : "", found->name);
			}
	if (n == 1) {
		t->instance = *found;
		*found = (struct instance){0};
		failure_done(f);
		*f = (struct failure){0};
		r = 0;
	} else if (n > 1) {
		failure_set(f, CLI_USAGE,
		    "\"%s\" could be any of %s: apps are named after their scripts; choose one "
		    "with -i NAME",
		    name, str_text(&names));
	}
	failure_done(&ignored);
	instance_list_done(&l);
	str_free(&names);
	return r;
}

/* Replaces an old app name by the present one. */
static int
rename_target(const struct cli *cli, struct target *t, struct failure *f)
{
	const char *target = t->name;
	const json_t *app;
	const char *slot = "";
	struct str name = {0};

	if (!is_named_by_us(&t->instance) || instance_named_app(&t->instance, target))
		return 0;
	if (instance_get_status(&t->instance, 0, f) < 0)
		return -1;
	if (target_find_app(t->instance.status, target, NULL))
		return 0;
	app = find_app(&t->instance, target, &slot);
	if (!app)
		return 0;
	str_addf(&name, "%s%s", name_of(app), slot);
	t->name = target_keep(t, str_failed(&name) ? NULL : name.data);
	str_free(&name);
	if (!t->name)
		return failure_set(f, CLI_SYSTEM, "out of memory");
	cli_hint(cli, "(%s means %s)", target, t->name);
	t->is_renamed = true;
	return 0;
}

int
alias_pick(const struct cli *cli, struct target *t, struct failure *f)
{
	const char *name = t->instance_name, *target = t->name;
	int r = instance_pick(target_scope(cli, t), target, &t->instance, f);

	if (r < 0 && name && f->exit_code == CLI_NO_MASTER) {
		r = pick_by_old_name(cli, t, name, true, f);
		if (r == 0)
			cli_hint(cli, "(the instance %s means %s)", name, t->instance.name);
	} else if (r < 0 && !name && target && f->exit_code == CLI_USAGE) {
		r = pick_by_old_name(cli, t, target, false, f);
	}
	return r == 0 && target ? rename_target(cli, t, f) : r;
}
