/*
 * main of brood(1): parse, find the instance, call the handler, end with its code. The only
 * place of the program that ends it.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/units.h"
#include "brood/alias.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "brood/everywhere.h"
#include "lib/client/interrupt.h"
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

	if (cli->verb->run != cmd_signal || signal_from_string(first) <= 0 ||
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

	if (cli->help)
		return cmd_help(cli);
	put_app_first(cli);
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

/* Returns true if the command line has several apps for a verb that takes one at a time. `start node
 * app.js` lacks the "--" before a command. */
static bool
has_several_apps(struct cli *cli)
{
	return !cli->help && cli->verb->args_max == ARGS_IN_TURN && cli->args_len > 1 &&
	       !cli->dashes && (cli->verb->run != cmd_start || savedverb_knows(cli, cli->args[0]));
}

/* Runs the verb for each app. Returns the first exit code that is not 0. */
static int
run_in_turn(struct cli *cli)
{
	int code = CLI_OK, r;

	for (size_t i = 0; i < cli->args_len && !interrupt_pending(); i++) {
		char *args[] = {cli->args[i], NULL};
		struct cli one = *cli;

		one.args = args;
		one.args_len = one.command_at = 1;
		one.started_us = clock_now_us();
		r = run(&one);
		code = code ? code : r;
		instance_done(&one.instance);
		free(one.renamed);
	}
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
	if (cli_parse(&cli, argc, argv, &code) == 0)
		code =
		    cli_finish_output(&cli, has_several_apps(&cli) ? run_in_turn(&cli) : run(&cli));
	if (interrupt_pending() && !cli.follow)
		die_by_signal(interrupt_signal());
	cli_done(&cli);
	return code;
}
