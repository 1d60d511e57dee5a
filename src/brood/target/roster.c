/*
 * roster: collects the texts of the saved and the running instances.
 */
#include "brood/target/roster.h"

#include <stdlib.h>
#include <string.h>

#include "brood/cli/cli.h"
#include "brood/import/import.h"
#include "brood/target/saved.h"
#include "brood/target/served.h"
#include "lib/client/member.h"
#include "lib/conf/conftext.h"
#include "lib/proto/jsonparse.h"
#include "lib/proto/printable.h"
#include "lib/util/fnv.h"
#include "lib/util/mem.h"
#include "lib/util/units.h"

json_int_t
roster_hash_home(const char *pm2_home)
{
	const char *home = getenv("HOME"), *cwd = getenv("PWD");
	char *usual = import_pm2_home(NULL, home, "/");
	char *path = import_pm2_home(pm2_home, home, cwd ? cwd : "/");
	bool is_default = !path || (usual && strcmp(path, usual) == 0);
	uint64_t hash = is_default ? 0 : fnv_add(FNV_BEGIN, path, strlen(path));

	mem_free(path);
	mem_free(usual);
	return (json_int_t)(hash >> 1);
}

json_t *
roster_parse_memo(const char *text)
{
	struct str line = {0};
	json_t *memo;

	conf_text_get_memo(text, &line);
	memo = jsonparse(str_text(&line), line.len, 0, NULL);
	str_free(&line);
	return memo;
}

static json_t *
fetch_memo(const struct instance *in)
{
	struct str text = {0};
	json_t *memo;

	served_get_text(in, &text);
	memo = roster_parse_memo(str_text(&text));
	str_free(&text);
	return memo;
}

bool
roster_shares_master(const struct instance *in)
{
	json_t *memo = fetch_memo(in);
	size_t apps = json_object_size(json_object_get(memo, "spellings"));

	json_decref(memo);
	return apps > 1;
}

bool
roster_is_pm2_app(const struct instance *in, const char *app)
{
	json_t *memo = fetch_memo(in);
	bool is_pm2 = json_object_get(json_object_get(memo, "spellings"), app) &&
	              !json_object_get(json_object_get(memo, "groups"), app);

	json_decref(memo);
	return is_pm2;
}

bool
roster_is_supervisord(const struct instance *in)
{
	json_t *memo = fetch_memo(in);
	bool has_programs = json_object_get(memo, "programs") != NULL;

	json_decref(memo);
	return has_programs;
}

/* file is NULL for an instance that has a text. */
static void
add_entry(json_t *roster, const char *app, const char *instance, const char *text, const char *file)
{
	json_t *memo = roster_parse_memo(text);
	const char *spelling = text_of(json_object_get(memo, "spellings"), app);

	(void)json_object_set_new(roster, app,
	    json_pack("{s:o, s:o, s:O*, s:s, s:o*}", "instance", json_shown(instance), "text",
	        json_string_nocheck(text), "memo", memo, "spelling", *spelling ? spelling : app,
	        "file", file ? json_shown(file) : NULL));
	json_decref(memo);
}

static void
add_saved(const struct cli *cli, json_t *roster)
{
	struct failure ignored = {0};
	struct saved_list l;

	(void)saved_list_scan(cli, &l, &ignored);
	for (size_t i = 0; i < l.len; i++) {
		const struct saved *s = &l.items[i];
		struct str text = {0};

		(void)saved_get(s, &text, &ignored);
		add_entry(roster, s->app ? s->app : s->name, s->name, str_text(&text),
		    s->is_file ? s->command : NULL);
		str_free(&text);
	}
	saved_list_done(&l);
	failure_done(&ignored);
}

static void
add_running(const struct instance *in, json_t *roster)
{
	const json_t *apps = json_object_get(in->status, "apps");
	bool is_adhoc = json_is_true(json_object_get(in->status, "adhoc"));
	struct str text = {0};

	served_get_text(in, &text);
	for (size_t i = 0; i < json_array_size(apps); i++) {
		const json_t *app = json_array_get(apps, i);

		add_entry(roster, text_of(app, "name"), in->name, str_text(&text),
		    is_adhoc ? NULL : text_of(in->status, "config"));
		(void)json_object_set(json_object_get(roster, text_of(app, "name")), "state",
		    json_object_get(app, "state"));
		(void)json_object_set(json_object_get(roster, text_of(app, "name")), "status",
		    json_array_get(apps, i));
	}
	str_free(&text);
}

json_t *
roster_load(const struct cli *cli)
{
	json_t *roster = json_object();
	struct failure ignored = {0};
	struct instance_list l;

	add_saved(cli, roster);
	(void)instance_list_scan(cli_scope(cli), cli->instance_name, true, &l, &ignored);
	for (size_t i = 0; i < l.len; i++)
		if (l.items[i].state == INSTANCE_RUNNING)
			add_running(&l.items[i], roster);
	instance_list_done(&l);
	failure_done(&ignored);
	return roster;
}

/* table: the member of the memo that has the name before the colon. */
static bool
is_spelled(const json_t *entry, const char *app, const char *table, const char *word)
{
	const json_t *memo = json_object_get(entry, "memo");
	const char *prefix = text_of(json_object_get(memo, table), app);
	const char *program = text_of(json_object_get(memo, "programs"), app);
	const char *spelling = text_of(entry, "spelling");
	size_t len = strlen(prefix);

	if (len > 0 && word_begins(word, prefix) && word[len] == ':')
		return word_is(
		    word + len + 1, (const char *const[]){"*", "", spelling, program, NULL});
	return strcmp(word, spelling) == 0;
}

static json_t *
list_spelled(json_t *roster, const char *table, const char *word)
{
	json_t *matches = NULL, *entry;
	const char *app;

	json_object_foreach(roster, app, entry)
	{
		if (!is_spelled(entry, app, table, word))
			continue;
		if (!matches)
			matches = json_array();
		(void)json_array_append_new(matches, json_pack("{s:s}", "name", app));
	}
	return matches;
}

json_t *
roster_match_spelling(const struct cli *cli, const char *word)
{
	/* The roster waits for every master, including one that hangs. */
	bool is_literal = name_is_valid(word) || *word == '/' || word_begins(word, "./") ||
	                  word_begins(word, "../");
	json_t *roster = is_literal ? NULL : roster_load(cli);
	json_t *matches = list_spelled(roster, "groups", word);

	if (!matches)
		matches = list_spelled(roster, "programs", word);
	json_decref(roster);
	return matches;
}

bool
roster_may_run_batches(const json_t *status)
{
	return strcmp(text_of(status, "state"), "starting") == 0 &&
	       number_of(status, "ready") == 0 &&
	       json_array_size(json_object_get(status, "listeners")) == 0;
}
