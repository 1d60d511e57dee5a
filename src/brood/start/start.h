/*
 * start: what `brood start` does after the command line is understood. The verbs that start a saved
 * instance again call it, too.
 */
#ifndef BROOD_CLI_START_H
#define BROOD_CLI_START_H

#include <stdbool.h>

struct cli;
struct str;

/* Starts a master in the background, waits for its workers, and prints the outcome. Both functions
 * return the exit code, and leave the master's name in cli->started. */

/* text: a configuration as recipe_add() makes it. keep_trying: the master stays if the program keeps
 * dying at its start. */
int start_from_text(
    struct cli *cli, const char *instance, const struct str *text, bool keep_trying);
/* config: the path of a configuration file. instance: NULL for the name that the file gives. */
int start_from_file(struct cli *cli, const char *config, const char *instance);

/* `brood start -- COMMAND`, or `brood deploy -- COMMAND`, which also replaces an app that runs. Returns the exit
 * code. */
int start_or_deploy_command(struct cli *cli);
/* Returns true if the command line has an option that only makes sense with a command. */
bool start_describes_program(const struct cli *cli);

/* Removes the file that an earlier start_from_text() left in run_dir, unless a master of that name
 * holds its lock. The file has an environment that nobody needs any more, and `reload --update-env`
 * would take it for that of a later `brood run`. */
void start_forget_text(const char *run_dir, const char *name);

#endif
