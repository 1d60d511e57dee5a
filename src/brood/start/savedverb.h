/*
 * savedverb: what the verbs do with saved instances (saved.h).
 */
#ifndef BROOD_CLI_SAVEDVERB_H
#define BROOD_CLI_SAVEDVERB_H

struct cli;
struct reach;
struct failure;
struct saved;
struct start;
struct str;
struct target;

/* `brood start -- COMMAND` and `brood start -c FILE`: start a master, which saves the instance if that
 * works. Both return the exit code. */
int savedverb_start_command(
    const struct cli *cli, struct start *start, const char *name, const struct str *text);
int savedverb_start_file(const struct cli *cli, const struct target *t, struct start *start);

/* Takes on the variables of a saved instance, and the directory where its file's relative paths begin. Returns the
 * exit code. */
int savedverb_enter(const struct cli *cli, const struct saved *s);

/* Like savedverb_start(), but starts only the named app and those that it depends on. */
int savedverb_deploy(const struct cli *cli, const struct target *t);
/* start and stop for a target that is down. There is nothing to stop but what a killed master
 * left. Both return the exit code. */
int savedverb_start(const struct cli *cli, struct target *t);
int savedverb_stop(const struct cli *cli, const struct target *t);
/* `brood start all`: starts the saved instances within reach that do not run. Returns the exit code, or -1
 * if there is none. */
int savedverb_start_stopped(const struct cli *cli, const struct reach *reach);
/* `brood start --all`, `brood shutdown --all`: all that are enabled; all that run. The exit codes. */
int savedverb_start_all(const struct cli *cli, const struct target *t);
int savedverb_shutdown_all(const struct cli *cli, const struct target *t);
/* The fanout job of `brood start --all`. */
int savedverb_boot(const struct cli *cli, struct target *t);

#endif
