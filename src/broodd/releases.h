/*
 * releases: runs the commands of the key `release` for the core. Each app has one at a time, at most.
 */
#ifndef BROOD_MASTER_RELEASES_H
#define BROOD_MASTER_RELEASES_H

#include <jansson.h>

struct loop;
struct action;

/* Performs ACTION_RUN_COMMAND. EVENT_COMMAND_ENDED follows in any case. */
void releases_run(struct loop *l, const struct action *a);
/* Performs ACTION_END_COMMAND. */
void releases_end(struct loop *l, const struct action *a);
void releases_done(struct loop *l);
/* Returns the running commands for the snapshot, as a new reference. releases_run() takes them over. */
json_t *releases_save(const struct loop *l);

#endif
