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

/* The next functions save an instance. If that fails, they tell the user, and the
 * program goes on. */

/* text: what the master runs from. */
void savedverb_keep(const struct cli *cli, const char *name, const struct str *text);
/* config: the argument of -c. */
void savedverb_keep_file(struct cli *cli, const char *config);
/* Saves RUN_DIR/NAME.conf if `brood start -- COMMAND` made the instance. is_new: also if the instance
 * is saved already, because the file has changed. */
void savedverb_keep_running(const struct cli *cli, const struct instance *in, bool is_new);

/* Saves an instance that an earlier version started and did not save, and whose master was killed. Call this before
 * RUN_DIR/NAME.conf is replaced or removed. Does nothing for other instances. */
void savedverb_keep_killed(const struct cli *cli, const char *name);
/* Saves all instances that an earlier version started, and did not save, whether they run or were killed. */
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
