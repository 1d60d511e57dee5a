/*
 * list: all apps of all masters, a line each. `brood`, `brood ls`, and `brood status` where several
 * masters run.
 */
#ifndef BROOD_CLI_LIST_H
#define BROOD_CLI_LIST_H

#include <jansson.h>

struct cli;
struct instance_list;
struct str;

/* Prints the table. The statuses of the masters that run must be there, with findings_add() done. */
void list_print(const struct cli *cli, const struct instance_list *l);

/* Where an app of a status serves, for people: "8080", "8080,8443", "unix:/run/web.sock", "no port", or
 * nothing while that is not known. */
void list_add_ports(struct str *out, const json_t *app);

#endif
