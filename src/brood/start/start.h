/*
 * start: the parts of `brood start` and `brood run` that other commands use.
 */
#ifndef BROOD_CLI_START_H
#define BROOD_CLI_START_H

#include <jansson.h>

struct cli;
struct str;
struct target;

/* Starts the command in t->words. With `replaces`, as for `brood deploy`, a running app of that name gets a
 * rollout instead of being an error. Returns the exit code. */
int start_command(const struct cli *cli, struct target *t, bool replaces);

/* Makes this process the master of text, the translation of a file. Returns only an error's exit code. */
int start_run_text(
    const struct cli *cli, const char *file, const char *instance, const struct str *text);

/* Finds what the method "context" would return for an app of a brood.conf or Procfile that has no master.
 * Returns CLI_OK with a new reference in *ret, or another exit code after explaining it. */
int start_find_context(const struct cli *cli, const char *file, const char *app, json_t **ret);

/* For a command line that names no file: prints a hint if the current directory has a PM2 ecosystem file. */
void start_hint_at_ecosystem(const struct cli *cli);
/* Prints a hint if -i looks like PM2's number of workers. */
void start_hint_at_count(const struct cli *cli);

#endif
