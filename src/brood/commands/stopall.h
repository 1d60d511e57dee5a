/*
 * stopall: begins to stop several apps at once, so that their master can follow `after` in reverse and stop
 * independent apps side by side. The command then waits for each app in turn, and reports any error.
 */
#ifndef BROOD_CLI_STOPALL_H
#define BROOD_CLI_STOPALL_H

#include <jansson.h>

struct cli;
struct instance_list;

/* For all apps of the running masters in l, which must have their status. */
void stopall_begin_instances(const struct cli *cli, const struct instance_list *l);
/* For the apps in names, which is from target_list_names(). As verb.run_several, it always returns false. */
bool stopall_begin_named(const struct cli *cli, const json_t *names, int *ret_code);

#endif
