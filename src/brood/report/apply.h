/*
 * apply: the plan of `brood apply` as people read it.
 */
#ifndef BROOD_CLI_APPLY_H
#define BROOD_CLI_APPLY_H

#include <jansson.h>

struct cli;

/* Prints the plan: what is going to happen to each app. A step may have "section" in place of "app". Prints
 * nothing with --json. */
void apply_print_plan(const struct cli *cli, const json_t *plan);
/* Returns true if the plan starts or rolls out that app; name may be NULL. */
bool apply_changes(const json_t *plan, const char *name);
/* Returns a new object with the names of all such apps as its keys, or NULL without memory. */
json_t *apply_list_changed(const json_t *plan);

#endif
