/*
 * alias: finds apps and instances by their old names, from when an app was named after its program
 * and not after its script. So `brood reload node` in a user's script still works, as long as only
 * one app had that name.
 */
#ifndef BROOD_CLI_ALIAS_H
#define BROOD_CLI_ALIAS_H

struct cli;
struct failure;

/* Fills cli->instance as instance_pick() does. target: args[0] if that names an app or slot, else
 * NULL. If nothing has the name, this picks the only app that had it before, puts its present name
 * into args[0], and tells the user. A name that only a stopped instance has is an error that says how to
 * start it. Returns 0, or -1 with f. */
int alias_pick(struct cli *cli, const char *target, struct failure *f);

#endif
