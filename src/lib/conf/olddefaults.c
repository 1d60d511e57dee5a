/*
 * olddefaults: the defaults that have changed since brood 0.9.1.
 *
 * Its snapshots and release files leave out every value that equals the default, even one that the user wrote. So an
 * app that comes from those keeps the old defaults, until its configuration is read again.
 */
#include <errno.h>
#include <string.h>

#include "lib/conf/confparts.h"
#include "lib/util/words.h"

static const struct {
	const char *key, *value;
} old_defaults[] = {
    {"handover", "beside"},
    {"inherit_env", "no"},
    {"log_line_max", "16K"},
    {"message_max", "64K"},
    {"no_new_privs", "yes"},
    {"node_primary", "no"},
    {"workers", "auto"},
};

/* Returns NULL if the default has not changed. */
static const char *
find_old_default(const struct key *key)
{
	if (key->section != SECTION_APP)
		return NULL;
	for (size_t i = 0; i < sizeof(old_defaults) / sizeof(*old_defaults); i++)
		if (strcmp(old_defaults[i].key, key->name) == 0)
			return old_defaults[i].value;
	return NULL;
}

const char *
olddefaults_get(const struct conf_app *app, const struct key *key)
{
	const char *old = app->has_old_defaults ? find_old_default(key) : NULL;

	return old ? old : key->def;
}

void
olddefaults_set(struct load *l, struct conf_app *app)
{
	for (const struct key *key = schema; key < schema + schema_len; key++) {
		const struct value v = {
		    .load = l, .key = key, .text = find_old_default(key), .base = app};

		if (v.text && !app_has_key(app, key->name))
			l->no_memory |= key->type->parse(&v) == -ENOMEM;
	}
}

/* In the text of 0.10.0, this variable stands for the key. That text is in snapshots, in saved instances and releases,
 * and in the files that `brood import` wrote. */
void
olddefaults_migrate_hold(struct conf_app *app)
{
	if (app_has_key(app, "hold_unix_socket"))
		return;
	for (size_t i = 0; i < app->env_len; i++)
		app->hold_unix_socket |= strcmp(app->env[i].name, "SUPERVISOR_ENABLED") == 0;
}

/* With listen = none, the default of `workers` is printed as the number that it stands for. */
static bool
is_portless_default(const struct conf_app *app, const struct key *key, const char *value)
{
	return key->type == &type_workers && app->listen_none && strcmp(value, "1") == 0;
}

bool
olddefaults_may_be_default(const struct conf_app *app, const struct key *key, const char *value)
{
	const char *old = find_old_default(key);

	return old && (strcmp(old, value) == 0 || is_portless_default(app, key, value));
}

const char *
olddefaults_respell(const struct key *key, const char *value)
{
	static const char prefix[] = "infer:";

	return key->type == &type_workers && word_begins(value, prefix) ? value + strlen(prefix)
	                                                                : value;
}

bool
olddefaults_is_left_to_brood(const struct conf_app *app, const struct key *key, const char *value)
{
	const char *implied;

	if (!find_old_default(key))
		return false;
	/* Printed text always has `workers`, so only the value can tell. */
	if (key->type == &type_workers)
		return strcmp(value, olddefaults_get(app, key)) == 0 ||
		       (app->workers_infer && is_portless_default(app, key, value));
	if (!app_has_key(app, key->name))
		return true;
	/* Printed text spells out what the mode implies, so such a key only seems to be written. */
	implied = mode_find_implied(app->mode, key->name);
	return implied && strcmp(implied, value) == 0;
}
