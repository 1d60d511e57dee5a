/*
 * releaserun: runs the commands of the key `release` for the core. Each app has one at a time, at most.
 */
#ifndef BROOD_MASTER_RELEASERUN_H
#define BROOD_MASTER_RELEASERUN_H

#include <jansson.h>

struct loop;
struct action;

/* Performs ACTION_RUN_COMMAND. EVENT_COMMAND_ENDED follows in any case. */
void releaserun_run(struct loop *l, const struct action *a);
/* Performs ACTION_END_COMMAND. */
void releaserun_end(struct loop *l, const struct action *a);
void releaserun_done(struct loop *l);
/* Returns the running commands for the snapshot, as a new reference. releaserun_run() takes them over. */
json_t *releaserun_save(const struct loop *l);

#endif
