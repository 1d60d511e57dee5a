/*
 * startmaster: waiting for a master that is started in the background.
 */
#ifndef BROOD_CLI_STARTMASTER_H
#define BROOD_CLI_STARTMASTER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct cli;

/* One start of a master in the background. All zeros is a plain start. */
struct start {
	const json_t *plan; /* is printed with the outcome under --json; may be NULL */
	const char *only; /* of a file: the app to start, with its dependencies; NULL = all */
	uint64_t deadline_us; /* 0: that of --timeout */
	bool is_typed; /* the user has typed the command, so it is no start of a saved instance */
	bool keeps_trying; /* this is a boot: the master stays, and retries the apps that fail */
	bool may_have_no_port; /* the user starts a program, and has not said where it serves */
	bool is_partial; /* result: the start has failed, but some workers serve */
};

/* Starts broodd with argv and " --ready-fd N" in a session of its own and waits until it is
 * ready, showing progress. The exit code. */
int launch_background(const struct cli *cli, struct start *start, char **argv);

#endif
