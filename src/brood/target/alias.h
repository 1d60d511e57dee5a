/*
 * alias: finds apps and instances by their old names, from when an app was named after its program
 * and not after its script. So `brood reload node` in a user's script still works, as long as only
 * one app had that name.
 */
#ifndef BROOD_CLI_ALIAS_H
#define BROOD_CLI_ALIAS_H

struct cli;
struct failure;
struct target;

/* Connects t->instance, as instance_pick() would, but also accepts the old names. Replaces an old
 * t->name, and tells the user. Only resolve.c calls this. Returns 0, or -1 with f. */
int alias_pick(const struct cli *cli, struct target *t, struct failure *f);

#endif
