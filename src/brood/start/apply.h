/*
 * apply: the plan of `brood apply` as people read it, and the request for it.
 */
#ifndef BROOD_CLI_APPLY_H
#define BROOD_CLI_APPLY_H

#include <jansson.h>
#include <stdbool.h>

struct cli;
struct target;

/* Prints the plan: what is going to happen to each app. A step may have "section" in place of "app". Prints
 * nothing with --json. */
void apply_print_plan(const struct cli *cli, const json_t *plan);
/* Returns true if the plan starts or rolls out that app; name may be NULL. */
bool apply_changes(const json_t *plan, const char *name);

/* change.c: asks the connected master to apply its file, or with --dry-run for the plan alone.
 * Returns the exit code. */
int apply_to_master(const struct cli *cli, struct target *t);
/* change.c: reloads the app of the connected master, or all with NULL, and starts those that are stopped.
 * text: the new configuration of an app that has no file, or NULL. Returns the exit code. */
int deploy_to_master(const struct cli *cli, struct target *t, const char *app, const char *text);
/* Starts the app t->name, with is_automatic not on a rejected release. Returns the exit code. */
int start_on_master(const struct cli *cli, struct target *t, bool is_automatic);
/* change.c: shuts down the connected master. Returns the exit code. */
int shut_down_master(const struct cli *cli, struct target *t);

#endif
