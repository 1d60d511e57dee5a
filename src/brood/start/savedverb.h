/*
 * savedverb: what the verbs do with saved instances (saved.h).
 */
#ifndef BROOD_CLI_SAVEDVERB_H
#define BROOD_CLI_SAVEDVERB_H

#include <stdbool.h>

struct cli;
struct failure;
struct instance_origin;
struct resolved;
struct saved;
struct saved_list;
struct str;

/* Saves an instance, and tells the user if it replaces another project. Sets o->run_dir. Returns 0, or
 * -1 with f. */
int savedverb_keep(
    const struct cli *cli, const char *name, struct instance_origin *o, struct failure *f);

/* `brood start -- COMMAND` and `brood start -c FILE`: start a master, which saves the instance if that
 * works. Both return the exit code. */
int savedverb_start_command(struct cli *cli, const char *name, const struct str *text);
int savedverb_start_file(struct cli *cli);

/* Saves an instance that an earlier version started and did not save, and whose master was killed. Call this before
 * RUN_DIR/NAME.conf is replaced or removed. Does nothing for other instances. */
void savedverb_keep_killed(const struct cli *cli, const char *name);
/* The same for all such instances. */
void savedverb_keep_all(const struct cli *cli);

/* Returns the saved instance that the command line names: by its name, by that of its app, by -i, or
 * by -i and the name of its app. NULL if there is none. */
struct saved *savedverb_find(const struct cli *cli, const struct saved_list *l);

/* Returns true if a saved instance, a running one or one of its apps has that name. */
bool savedverb_knows(const struct cli *cli, const char *name);

/* Starts the instance of r, which is RESOLVED_STOPPED. name: as it was resolved. Returns the exit code. */
int savedverb_start(struct cli *cli, const struct resolved *r, const char *name);
/* The verbs `stop NAME` and `restart NAME` for such an instance: there is nothing to stop, and restart
 * starts it. Returns the exit code, or -1 for all other verbs and instances. */
int savedverb_without_master(struct cli *cli);
/* `brood start all`: starts all saved instances that do not run. Returns the exit code, or -1 if there is
 * none. */
int savedverb_start_stopped(struct cli *cli);
/* `brood start --all`, `brood shutdown --all`: all that are enabled; all that run. The exit codes. */
int savedverb_start_all(struct cli *cli);
int savedverb_shutdown_all(struct cli *cli);

#endif
