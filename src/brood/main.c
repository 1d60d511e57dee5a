/*
 * main of brood(1): parse, find the instance, call the handler, end with its code. The only
 * place of the program that ends it.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/units.h"
#include "brood/alias.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "brood/everywhere.h"
#include "lib/client/interrupt.h"
#include "lib/client/member.h"
#include "lib/proto/printable.h"
#include "brood/start/resolve.h"
#include "brood/start/savedverb.h"

/* What the instance is found by when there is no -i. */
static const char *
target_of(const struct cli *cli)
{
	bool names_app = cli->verb->target == TARGET_APP || cli->verb->target == TARGET_SLOT ||
	                 cli->verb->target == TARGET_APP_COMMAND;

	/* `scale 4`: a lone number is no app. */
	if (cli->args_len < cli->verb->args_min || cli->args_len == 0 || !names_app)
		return NULL;
	return cli->verb->args_min == 1 && cli->verb->args_max == 2 &&
	               cli->verb->target == TARGET_APP && cli->args_len == 1
	           ? NULL
	           : cli->args[0];
}

/* `signal HUP web`: supervisorctl and PM2 want the signal first. */
static void
put_app_first(struct cli *cli)
{
	char *first = cli->args[0];

	if (cli->help || cli->verb->run != cmd_signal || signal_from_string(first) <= 0 ||
	    signal_from_string(cli->args[1]) > 0)
		return;
	cli->args[0] = cli->args[1];
	cli->args[1] = first;
}

static int
run(struct cli *cli)
{
	struct failure f = {0};
	int code;

	if (everywhere_run(cli, &code) || explain_all(cli, &code))
		return code;
	code = savedverb_without_master(cli);
	if (code >= 0)
		return code;
	if (cli->verb->need == NEED_MASTER && !cli->all &&
	    alias_pick(cli, target_of(cli), &f) < 0) {
		code = cli_fail_with(cli, &f);
		failure_done(&f);
		return code;
	}
	return cli->verb->run(cli);
}

/* No app has these characters in its name, but a file may. */
static bool
is_pattern(const char *arg)
{
	return strpbrk(arg, "*?[") && !strpbrk(arg, "/ ") && access(arg, F_OK) < 0;
}

/* Returns how many arguments, from the first on, name apps. `start node app.js` lacks the "--" before a
 * command. */
static size_t
count_apps(const struct cli *cli)
{
	const struct verb *v = cli->verb;

	if (v->args_max == ARGS_IN_TURN && cli->dashes)
		return 0;
	if (v->run == cmd_start && cli->args_len > 1 && !is_pattern(cli->args[0]) &&
	    !savedverb_knows(cli, cli->args[0]))
		return 0;
	if (!target_of(cli))
		return 0;
	return v->args_max >= ARGS_IN_TURN && v->target != TARGET_APP_COMMAND ? cli->args_len : 1;
}

/* Adds the first n arguments to apps, as resolve_pattern() would. Returns an exit code. */
static int
expand(const struct cli *cli, size_t n, json_t *apps)
{
	for (size_t i = 0; i < n; i++) {
		const char *arg = cli->args[i];
		json_t *matches = is_pattern(arg) ? resolve_pattern(cli, arg)
		                                  : json_pack("[{s:o}]", "name", json_shown(arg));
		size_t len = json_array_size(matches);

		(void)json_array_extend(apps, matches);
		json_decref(matches);
		if (len == 0)
			return cli_fail(cli, CLI_FAILED, "no app matches \"%s\": see `brood ls`", arg);
		if (len > 1 && cli->verb->target == TARGET_APP_COMMAND)
			return cli_fail(cli, CLI_USAGE, "%s takes one app, but \"%s\" matches %zu",
			    cli->verb->name, arg, len);
	}
	return CLI_OK;
}

/* Runs the verb with `len` of the apps, from `first` on, in place of its first n arguments. */
static int
run_with(const struct cli *cli, size_t n, const json_t *apps, size_t first, size_t len)
{
	const char *instance = text_of(json_array_get(apps, first), "instance");
	struct cli one = *cli;
	int code;

	one.args_len = len + cli->args_len - n;
	one.args = calloc(one.args_len + 1, sizeof(*one.args));
	if (!one.args)
		return cli_fail(cli, CLI_SYSTEM, "out of memory");
	for (size_t i = 0; i < one.args_len; i++)
		one.args[i] = i < len ? (char *)text_of(json_array_get(apps, first + i), "name")
		                      : cli->args[n + i - len];
	one.command_at = cli->command_at + len - n;
	if (len == 1 && *instance)
		one.instance_name = instance;
	one.started_us = clock_now_us();
	code = run(&one);
	instance_done(&one.instance);
	free(one.renamed);
	free(one.args);
	return code;
}

/* Expands patterns, and runs the verb for each app, unless it takes them all at once. Returns the first exit
 * code that is not 0. */
static int
run_for_apps(struct cli *cli)
{
	bool takes_all = cli->verb->run == cmd_logs || cli->verb->run == cmd_events;
	size_t n = count_apps(cli), len;
	json_t *apps;
	int code, r;

	if (n == 0 || (n == 1 && !is_pattern(cli->args[0])))
		return run(cli);
	apps = json_array();
	code = expand(cli, n, apps);
	len = code == CLI_OK ? json_array_size(apps) : 0;
	for (size_t i = 0; i < len && !interrupt_pending(); i += takes_all ? len : 1) {
		r = run_with(cli, n, apps, i, takes_all ? len : 1);
		code = code ? code : r;
	}
	json_decref(apps);
	return code;
}

/* A shell, and whoever else started us, shall see that it was the signal that ended us. */
static void
die_by_signal(int sig)
{
	interrupt_done();
	(void)raise(sig);
}

int
main(int argc, char **argv)
{
	struct cli cli;
	int code;

	(void)fd_ensure_standard();
	interrupt_init();
	if (cli_parse(&cli, argc, argv, &code) == 0) {
		put_app_first(&cli);
		code = cli_finish_output(&cli, cli.help ? cmd_help(&cli) : run_for_apps(&cli));
	}
	if (interrupt_pending() && !cli.follow)
		die_by_signal(interrupt_signal());
	cli_done(&cli);
	return code;
}
