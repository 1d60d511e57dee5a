/*
 * newmaster: starts the master of an instance whose name and configuration are already decided.
 */
#ifndef BROOD_START_NEWMASTER_H
#define BROOD_START_NEWMASTER_H

struct cli;
struct start;
struct str;

/* Starts a master in the background, waits for its workers, and prints the outcome. Both functions
 * return the exit code. */

/* text: a configuration as recipe_add() makes it. */
int start_from_text(
    const struct cli *cli, struct start *start, const char *instance, const struct str *text);
/* config: the path of a configuration file. instance: NULL for the name that the file gives. */
int start_from_file(
    const struct cli *cli, struct start *start, const char *config, const char *instance);

/* Removes the file that an earlier start_from_text() left in run_dir, unless a master of that name
 * holds its lock. The file has an environment that nobody needs any more, and `reload --update-env`
 * would take it for that of a later `brood run`. */
void start_forget_text(const char *run_dir, const char *name);

#endif
