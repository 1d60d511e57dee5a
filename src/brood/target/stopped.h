/*
 * stopped: saved instances (saved.h) whose masters do not run. They stay in the list of all apps.
 */
#ifndef BROOD_CLI_STOPPED_H
#define BROOD_CLI_STOPPED_H

#include <jansson.h>

struct cli;
struct instance_list;

/* Adds the saved instances that do not run, as INSTANCE_STOPPED, to a list that instance_list_scan()
 * made. Each has its place in the order of names. The list lacks instances that cannot be read. */
void stopped_add(const struct cli *cli, struct instance_list *l);
/* Returns true if stopped_add() found one. */
bool stopped_any(const struct instance_list *l);
/* Returns an array of their names. */
json_t *stopped_names(const struct instance_list *l);

#endif
