/*
 * everywhere: see the header. The handlers of change.c do the work; each call finds another master in
 * cli->instance.
 */
#include "brood/everywhere.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "brood/cli.h"
#include "brood/commands.h"
#include "lib/client/interrupt.h"
#include "lib/client/member.h"
#include "brood/start/saved.h"
#include "brood/start/savedverb.h"
#include "lib/client/target.h"
#include "lib/proto/printable.h"

static const struct action {
	const char *verb;
	int (*run)(struct cli *cli);
	bool each_app; /* run() takes one app; without an app it would do something else */
} actions[] = {
    {"start", cmd_start_app, true},
    {"stop", cmd_stop, true},
    {"restart", cmd_restart, false},
    {"reload", cmd_reload, false},
};

static const struct action *
find_action(const struct cli *cli)
{
	if (cli->args_len != 1 || cli->command_at != 1 || cli->dashes || cli->config ||
	    strcmp(cli->args[0], "all") != 0)
		return NULL;
	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (strcmp(actions[i].verb, cli->verb->name) == 0)
			return &actions[i];
	return NULL;
}

static bool
has_app_called_all(const struct instance_list *l)
{
	for (size_t i = 0; i < l->len; i++)
		if (target_find_app(l->items[i].status, "all", NULL))
			return true;
	return false;
}

/* Runs the action for the master in cli->instance, or for one of its apps. results: NULL without --json; else
 * it takes the exit code and the document of the action. */
static int
run_one(struct cli *cli, const struct action *action, const char *app, json_t *results)
{
	json_t *result;
	int code;

	if (!results)
		return action->run(cli);
	result = json_pack("{s:o, s:o*}", "name", json_shown(cli->instance.name), "app",
	    app ? json_shown(app) : NULL);
	cli->documents = json_array();
	code = action->run(cli);
	(void)json_object_set_new(result, "exit", json_integer(code));
	(void)json_object_set(result, "result", json_array_get(cli->documents, 0));
	(void)json_array_append_new(results, result);
	json_decref(cli->documents);
	cli->documents = NULL;
	return code;
}

/* The first exit code that is not 0. */
static int
run_for_master(struct cli *cli, const struct action *action, json_t *results)
{
	const json_t *app;
	json_t *apps;
	int code = CLI_OK, r;
	size_t i;

	if (!action->each_app) {
		cli->args_len = 0;
		return run_one(cli, action, NULL, results);
	}
	/* The handlers replace the status that they find. */
	apps = json_incref(json_object_get(cli->instance.status, "apps"));
	cli->args_len = 1;
	json_array_foreach(apps, i, app)
	{
		char *name = strdup(text_of(app, "name"));

		if (interrupt_pending() || !name) {
			free(name);
			break;
		}
		cli->args[0] = name;
		r = run_one(cli, action, name, results);
		code = code ? code : r;
		free(name);
	}
	cli->args_len = 0;
	json_decref(apps);
	return code;
}

/* As savedverb_start_stopped(), which expects no argument. results: as in run_one(). */
static int
start_stopped(struct cli *cli, json_t *results)
{
	size_t len = cli->args_len;
	int code;

	cli->args_len = 0;
	cli->documents = results ? json_array() : NULL;
	code = savedverb_start_stopped(cli);
	if (results)
		(void)json_array_extend(
		    results, json_object_get(json_array_get(cli->documents, 0), "instances"));
	json_decref(cli->documents);
	cli->documents = NULL;
	cli->args_len = len;
	return code;
}

bool
everywhere_run(struct cli *cli, int *ret_code)
{
	const struct action *action = find_action(cli);
	struct failure ignored = {0};
	struct instance_list l;
	json_t *results;
	int code, r, started = -1;

	if (!action)
		return false;
	if (instance_list_scan(cli_scope(cli), cli->instance_name, true, &l, &ignored) < 0) {
		failure_done(&ignored);
		return false;
	}
	if (has_app_called_all(&l)) {
		instance_list_done(&l);
		return false;
	}
	results = cli->json ? json_array() : NULL;
	/* The list is from before, so that these are not told to start once more. */
	if (action->run == cmd_start_app && !cli->instance_name)
		started = start_stopped(cli, results);
	if (started < 0 && instance_list_count(&l, NULL) == 0) {
		json_decref(results);
		instance_list_done(&l);
		return false;
	}
	code = started < 0 ? CLI_OK : started;
	for (size_t i = 0; i < l.len && !interrupt_pending(); i++) {
		if (l.items[i].state != INSTANCE_RUNNING)
			continue;
		instance_done(&cli->instance);
		cli->instance = instance_take(&l.items[i]);
		r = run_for_master(cli, action, results);
		code = code ? code : r;
	}
	if (results)
		fanout_print_results(cli, results);
	instance_list_done(&l);
	*ret_code = code;
	return true;
}

/* Returns the instances that fn of everywhere_in_turn() is called for. Their strings belong to running. */
static struct saved_list
find_masters(const struct instance_list *running)
{
	struct saved_list l = {.items = calloc(running->len + 1, sizeof(*l.items))};

	for (size_t i = 0; l.items && i < running->len; i++) {
		const struct instance *in = &running->items[i];

		if (in->state == INSTANCE_RUNNING || in->state == INSTANCE_SILENT)
			l.items[l.len++] = (struct saved){
			    .name = in->name, .run_dir = (char *)(uintptr_t)in->run_dir};
	}
	return l;
}

int
everywhere_in_turn(struct cli *cli, fanout_job_fn fn)
{
	struct instance_list running;
	struct failure f = {0};
	struct saved_list l;
	int code;

	if (cli->instance_name)
		return cli_fail(
		    cli, CLI_USAGE, "%s takes --all or a name, not both", cli->verb->name);
	if (instance_list_scan(cli_scope(cli), NULL, false, &running, &f) < 0) {
		code = cli_fail_with(cli, &f);
		failure_done(&f);
		return code;
	}
	l = find_masters(&running);
	if (!l.items)
		code = cli_fail(cli, CLI_SYSTEM, "out of memory");
	else
		code = fanout_run(cli, &l, fn, true);
	if (l.items && l.len == 0 && !cli->json)
		puts("no master is running");
	free(l.items);
	instance_list_done(&running);
	return code;
}
