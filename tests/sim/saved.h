/*
 * Takes snapshots of a core, through the same JSON as the real master.
 */
#ifndef BROOD_TESTS_SIM_SAVED_H
#define BROOD_TESTS_SIM_SAVED_H

#include <jansson.h>

#include "broodd/core/snapshot/snapshot.h"
#include "world.h"

/* Returns the snapshot of c as a new reference. Unless ret is NULL, also loads it into ret, which is then
 * ready for EVENT_CONFIGURE and must be freed with inherited_done(). */
json_t *save_core(struct sim *s, const struct core *c, struct inherited_core *ret);

/* Returns what a new master would find out about the generation by itself. */
struct core_target target_of_generation(const struct generation *g);

/* Call this after each step. Fails the simulation if an app has changed, but its revision has not. */
void check_revisions(struct sim *s);

/* Fails the simulation if a struct of the core has a member that broodd/core/snapshot/members.c does not list. */
void check_members(struct sim *s);

#endif
