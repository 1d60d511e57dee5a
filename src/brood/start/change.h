/*
 * change: the requests to a master that several commands make.
 */
#ifndef BROOD_START_CHANGE_H
#define BROOD_START_CHANGE_H

struct cli;
struct target;

/* Asks the connected master to apply its file, or with --dry-run for the plan alone.
 * Returns the exit code. */
int apply_to_master(const struct cli *cli, struct target *t);
/* Reloads the app of the connected master, or all with NULL, and starts those that are stopped.
 * text: the new configuration of an app that has no file, or NULL. Returns the exit code. */
int deploy_to_master(const struct cli *cli, struct target *t, const char *app, const char *text);
/* Starts the app t->name, with is_automatic not on a rejected release. Returns the exit code. */
int start_on_master(const struct cli *cli, struct target *t, bool is_automatic);
/* `brood restart` and `brood stop` on the connected master. Both return the exit code. */
int restart_on_master(const struct cli *cli, struct target *t);
int stop_on_master(const struct cli *cli, struct target *t);
/* Shuts down the connected master. Returns the exit code. */
int shut_down_master(const struct cli *cli, struct target *t);

#endif
