/*
 * startmaster: finding and executing the other programs of brood, and waiting for a master that is
 * started in the background.
 */
#ifndef BROOD_CLI_STARTMASTER_H
#define BROOD_CLI_STARTMASTER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct cli;
struct str;

#define LAUNCH_ARGS_MAX 12 /* for broodd in the foreground */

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

/* Where a program of brood is: *variable, beside this one, in the places of an installation.
 * malloc, or NULL. */
char *launch_find_broodd(void);
char *launch_find_hello(void);
/* The configuration file that broodd reads without -c: ./brood.conf, then the system's. NULL if there
 * is neither. */
const char *launch_find_config(void);

/* Executes argv in this process. Returns only when that failed: the exit code, explained. */
int launch_exec(const struct cli *cli, char *const *argv);

/* broodd with args (NULL-terminated, without its name): in this process, as launch_exec(); or as a
 * child whose output, of both descriptors, is appended to ret: the exit code. */
int launch_exec_broodd(const struct cli *cli, const char *const *args);
int launch_capture_broodd(const struct cli *cli, const char *const *args, struct str *ret);

/* Starts broodd with argv and " --ready-fd N" in a session of its own and waits until it is
 * ready, showing progress. The exit code. */
int launch_background(const struct cli *cli, struct start *start, char **argv);

#endif
