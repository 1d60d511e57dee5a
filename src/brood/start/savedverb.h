/*
 * savedverb: what the verbs do with saved instances (saved.h).
 */
#ifndef BROOD_CLI_SAVEDVERB_H
#define BROOD_CLI_SAVEDVERB_H

#include <stdbool.h>

struct cli;
struct failure;
struct instance;
struct saved;
struct saved_list;
struct str;

/* Save an instance, and tell the user if it replaces another project. env: of its master, or NULL if
 * that is not known. config: absolute, or relative to directory. Both return 0, or -1 with f. */
int savedverb_keep(const struct cli *cli, const char *name, const struct str *text,
    char *const *env, struct failure *f);
int savedverb_keep_file(const struct cli *cli, const char *name, const char *config,
    const char *directory, char *const *env, struct failure *f);

/* `brood start -- COMMAND` and `brood start -c FILE`: start an instance, and save it if that worked.
 * A failure to save fails the command. Both return the exit code. */
int savedverb_start_command(struct cli *cli, const char *name, const struct str *text);
int savedverb_start_file(struct cli *cli);

/* Saves an instance that an earlier version started and did not save, and whose master was killed. Call this before
 * RUN_DIR/NAME.conf is replaced or removed. Does nothing for other instances. */
void savedverb_keep_killed(const struct cli *cli, const char *name);
/* The same for all such instances. */
void savedverb_keep_all(const struct cli *cli);

/* Returns true if a master of that instance answers, also in the run directory that its configuration
 * file names. */
bool savedverb_is_served(const struct cli *cli, const struct saved *s);
/* Returns true if a master serves it in the run directory that its configuration file names. Without
 * --run-dir, brood does not look for masters there. */
bool savedverb_is_elsewhere(const struct saved *s);
/* Replaces f, which says that the master was not found, if it is elsewhere. Its exit code becomes
 * CLI_NO_MASTER. */
void savedverb_explain_elsewhere(const struct saved *s, struct failure *f);

/* Returns the saved instance that the command line names: by its name, by that of its app, by -i, or
 * by -i and the name of its app. NULL if there is none. */
struct saved *savedverb_find(const struct cli *cli, const struct saved_list *l);

/* Returns true if a saved instance, a running one or one of its apps has that name. */
bool savedverb_knows(const struct cli *cli, const char *name);

/* `brood start NAME`: starts the saved instance that cli->args[0] names. Returns the exit code, or -1
 * if there is none that rests, or if an app of that name runs. */
int savedverb_start(struct cli *cli);
/* The verbs `stop NAME` and `restart NAME` for a saved instance whose master has ended: there is nothing
 * to stop, and restart starts it. Returns as savedverb_start(), and -1 for all other verbs. */
int savedverb_without_master(struct cli *cli);
/* `brood start all`: starts all saved instances that do not run. Returns the exit code, or -1 if there is
 * none. */
int savedverb_start_stopped(struct cli *cli);
/* `brood start --all`, `brood shutdown --all`: all that are enabled; all that run. The exit codes. */
int savedverb_start_all(struct cli *cli);
int savedverb_shutdown_all(struct cli *cli);

#endif
