/*
 * apply: `brood apply`. Finds the master that runs from the file, which compares and changes what
 * runs, or starts one. The master makes the plan (broodd/api/changes.h); without a master all apps are new.
 */
#include "brood/commands/apply.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/lineiter.h"
#include "lib/util/str.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "lib/client/member.h"
#include "brood/start/startmaster.h"
#include "lib/proto/printable.h"

/* --- the plan ------------------------------------------------------------------------------ */

static enum tint
tint_of(const char *action)
{
	if (strcmp(action, "start") == 0)
		return TINT_GOOD;
	if (strcmp(action, "reload") == 0)
		return TINT_WARN;
	return strcmp(action, "remove") == 0 ? TINT_BAD : TINT_DIM;
}

static void
print_step(const struct cli *cli, const char *action, const char *apps, const char *why)
{
	const struct term *t = &cli->term;

	printf("  %s%-6s%s  ", term_on(t->color, tint_of(action)), action, term_off(t->color));
	term_put(stdout, apps);
	if (*why) {
		printf(": ");
		term_put(stdout, why);
	}
	(void)putchar('\n');
}

void
apply_print_plan(const struct cli *cli, const json_t *plan)
{
	struct str kept = {0};
	size_t i, steps = 0;
	const json_t *step;

	if (cli->json)
		return;
	json_array_foreach(plan, i, step)
	{
		const char *action = text_of(step, "action"), *why = text_of(step, "why");

		if (strcmp(action, "keep") != 0)
			steps++;
		if (strcmp(action, "keep") != 0 || *why)
			print_step(cli, action, text_of(step, "app"), why);
		else
			str_addf(&kept, "%s%s", kept.len > 0 ? ", " : "", text_of(step, "app"));
	}
	if (kept.len > 0)
		print_step(cli, "keep", str_text(&kept), "");
	if (steps == 0)
		printf("nothing to change\n");
	(void)fflush(stdout);
	str_free(&kept);
}

bool
apply_changes(const json_t *plan, const char *name)
{
	size_t i;
	const json_t *step;

	json_array_foreach(plan, i, step)
	{
		const char *action = text_of(step, "action");

		if (name && strcmp(text_of(step, "app"), name) == 0)
			return strcmp(action, "start") == 0 || strcmp(action, "reload") == 0;
	}
	return false;
}

/* --- no master runs ------------------------------------------------------------------------ */

/* Asks broodd about the file. Returns its exit code, after showing its errors. */
static int
ask_broodd(const struct cli *cli, const char *option, struct str *ret)
{
	const char *args[] = {option, "-c", cli->config, NULL};
	int code = launch_capture_broodd(cli, args, ret);

	if (code == CLI_OK)
		return CLI_OK;
	while (ret->len > 0 && ret->data[ret->len - 1] == '\n')
		ret->data[--ret->len] = '\0';
	return cli_fail(cli, code, "%s", str_text(ret));
}

/* Makes the plan of a first start from what `broodd -T` prints: every app is started, unless its section
 * says otherwise. */
static json_t *
plan_of_text(const char *text)
{
	json_t *plan = json_array();
	bool in_app = false;

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);) {

		if (*l.text == '[')
			in_app = strncmp(l.text, "[app:", 5) == 0;
		if (in_app && l.len == 14 && strncmp(l.text, "autostart = no", l.len) == 0)
			(void)json_object_set_new(json_array_get(plan, json_array_size(plan) - 1),
			    "why", json_string("not running; autostart = no leaves it stopped"));
		if (strncmp(l.text, "[app:", 5) == 0 && l.text[l.len - 1] == ']') {
			struct str name = {0};

			str_add_n(&name, l.text + 5, l.len - 6);
			(void)json_array_append_new(
			    plan, json_pack("{s:o, s:s, s:s}", "app", json_shown(str_text(&name)),
			              "action", "start", "why", "not running"));
			str_free(&name);
		}
	}
	return plan;
}

static int
start_master(struct cli *cli)
{
	struct str text = {0}, ignored = {0};
	int code = cli->dry_run ? ask_broodd(cli, "-t", &ignored) : CLI_OK;
	json_t *plan = NULL;

	if (code == CLI_OK)
		code = ask_broodd(cli, "-T", &text);
	if (code == CLI_OK) {
		cli->plan = plan = plan_of_text(str_text(&text));
		apply_print_plan(cli, plan);
		if (!cli->dry_run) {
			cli->command_at = 0; /* FILE has moved to cli->config */
			code = cmd_start(cli);
		} else if (cli->json) {
			json_t *result = json_pack("{s:O}", "plan", plan);

			(void)cli_print_json(cli, result, false);
			json_decref(result);
		}
		cli->plan = NULL;
	}
	json_decref(plan);
	str_free(&text);
	str_free(&ignored);
	return code;
}

/* --- which master -------------------------------------------------------------------------- */

/* Returns true if the master reads that file. Both paths are followed at this time, since a link in
 * them may lead to another release than at the start. */
static bool
runs_from(struct instance *in, const struct stat *file)
{
	struct failure ignored = {0};
	struct str path = {0};
	struct stat st;
	const char *config;
	bool same;

	if (in->state != INSTANCE_RUNNING || instance_get_status(in, 0, &ignored) < 0) {
		failure_done(&ignored);
		return false;
	}
	config = text_of(in->status, "config");
	if (*config != '/')
		str_addf(&path, "%s/", text_of(in->status, "directory"));
	str_add(&path, config);
	same = !json_is_true(json_object_get(in->status, "adhoc")) && !str_failed(&path) &&
	       stat(str_text(&path), &st) == 0 && st.st_dev == file->st_dev &&
	       st.st_ino == file->st_ino;
	str_free(&path);
	return same;
}

/* Looks for the master that runs from the file, and leaves it in cli->instance. Returns 1 if there is
 * one, 0 if there is none, or -1 with f. */
static int
find_by_file(struct cli *cli, const struct stat *file, struct failure *f)
{
	struct instance_list l;
	struct instance *found = NULL;
	int r = 0;

	if (instance_list_scan(cli_scope(cli), NULL, true, &l, f) < 0)
		return -1;
	for (size_t i = 0; i < l.len && r >= 0; i++) {
		if (!runs_from(&l.items[i], file))
			continue;
		if (found)
			r = failure_set(f, CLI_USAGE,
			    "%s and %s both run from %s; choose one with -i NAME", found->name,
			    l.items[i].name, cli->config);
		found = &l.items[i];
	}
	if (r == 0 && found) {
		cli->instance = instance_take(found);
		r = 1;
	}
	instance_list_done(&l);
	return r;
}

/* The same for -i NAME, whose master has to run from the file if there is -c. */
static int
find_by_name(struct cli *cli, const struct stat *file, struct failure *f)
{
	if (instance_pick(cli_scope(cli), NULL, &cli->instance, f) < 0) {
		if (!file || f->exit_code != CLI_NO_MASTER)
			return -1;
		failure_done(f);
		*f = (struct failure){0};
		return 0;
	}
	if (!file || runs_from(&cli->instance, file))
		return 1;
	return failure_set(f, CLI_USAGE, "%s runs from %s, not from %s", cli->instance_name,
	    text_of(cli->instance.status, "config"), cli->config);
}

int
cmd_apply(struct cli *cli)
{
	struct failure f = {0};
	struct stat file;
	int r, code;

	if (!cli->config && !cli->instance_name)
		cli->config = launch_find_config();
	if (!cli->config && !cli->instance_name) {
		cli_fail(cli, CLI_CONFIG, "no configuration: there is no brood.conf here");
		cli_hint(cli,
		    "`brood apply -c FILE` names a file; `brood apply -i NAME` uses a running "
		    "instance's file");
		return CLI_CONFIG;
	}
	if (cli->config && stat(cli->config, &file) < 0)
		return start_master(cli); /* broodd explains what is wrong with the file */
	r = cli->instance_name ? find_by_name(cli, cli->config ? &file : NULL, &f)
	                       : find_by_file(cli, &file, &f);
	if (r > 0)
		return apply_to_master(cli);
	if (r == 0)
		return start_master(cli);
	code = cli_fail_with(cli, &f);
	failure_done(&f);
	return code;
}
