/*
 * generation: a program with its configuration, which workers share and count references to.
 */
#ifndef BROOD_CORE_GENERATION_H
#define BROOD_CORE_GENERATION_H

#include <stdbool.h>

struct core;
struct core_target;
struct generation;

/* Returns a generation with one reference, which belongs to the caller; NULL if out of memory. */
struct generation *generation_new(const struct core_target *t, unsigned number);
/* Returns g, with one reference more. */
struct generation *generation_ref(struct generation *g);
/* The last reference gives the launch back to the loop. NULL is fine. */
void generation_unref(struct core *c, struct generation *g);
/* Sets *at to g and adjusts the reference counts; g may be NULL. */
void generation_assign(struct core *c, struct generation **at, struct generation *g);
/* Returns true if a worker of g has served, or if g is scheduled and needs none. g may be NULL. */
bool generation_has_served(const struct generation *g);

#endif
