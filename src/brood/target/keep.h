/*
 * keep: saves a running instance from the CLI, for the cases in which its master does not.
 */
#ifndef BROOD_TARGET_KEEP_H
#define BROOD_TARGET_KEEP_H

struct cli;
struct failure;
struct instance_origin;
struct saved;

/* Saves an instance, and sets o->run_dir. Returns 0, or -1 with f. */
int keep_quietly(
    const struct cli *cli, const char *name, struct instance_origin *o, struct failure *f);
/* Tells the user if another project is now saved under old's name, such as an api.js in another directory. */
void keep_mention_replaced(const struct cli *cli, const struct saved *old);
/* Does both. */
int keep_instance(
    const struct cli *cli, const char *name, struct instance_origin *o, struct failure *f);

#endif
