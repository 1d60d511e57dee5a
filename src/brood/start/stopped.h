/*
 * stopped: saved instances (saved.h) whose masters do not run. They stay in the list of all apps, and
 * who names one is told how it is started.
 */
#ifndef BROOD_CLI_STOPPED_H
#define BROOD_CLI_STOPPED_H

#include <jansson.h>
#include <stdbool.h>

struct cli;
struct failure;
struct instance_list;

/* Adds the saved instances that do not run, as INSTANCE_STOPPED, to a list that instance_list_scan()
 * made. Each has its place in the order of names. The list lacks instances that cannot be read. */
void stopped_add(const struct cli *cli, struct instance_list *l);
/* Returns true if stopped_add() found one. */
bool stopped_any(const struct instance_list *l);
/* Returns an array of their names. */
json_t *stopped_names(const struct instance_list *l);

/* Returns true if an instance of that name is saved and does not run, or runs where this command line does
 * not look. */
bool stopped_has(const struct cli *cli, const char *name);
/* Replaces f, which says that nothing has the name that the command line gives, if such an instance has
 * it. Its exit code becomes CLI_NO_MASTER. */
void stopped_explain(const struct cli *cli, struct failure *f);

#endif
