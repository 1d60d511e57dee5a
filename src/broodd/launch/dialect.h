/*
 * dialect: the environment variables of the supervisor that a program was written for (the key
 * compat). Variables that the configuration sets have priority.
 */
#ifndef BROOD_LAUNCH_DIALECT_H
#define BROOD_LAUNCH_DIALECT_H

#include <stddef.h>

#include "broodd/launch/environment.h"
#include "lib/conf/conf.h"

struct launch;
struct launch_worker;

/* Most variables that one worker can get. */
#define DIALECT_VARS_MAX (2 * CONF_LISTENERS_MAX + 16)

/* The numbers for the variable pm_id. Each slot of the instance has its own number, which stays the
 * same through reloads and scaling, and after the slot is removed. All zero is an empty table. */
struct dialect_numbers {
	struct dialect_slot {
		char *app;
		unsigned slot;
	} * items; /* the index of an item is its number */
	size_t len, cap;
};

/* Returns the number of a slot. At first, all slots of conf get numbers in the order of the apps.
 * Slots that come later get the next free number. Returns 0 or -ENOMEM. */
int dialect_number(struct dialect_numbers *t, const struct conf *conf, unsigned cpus,
    const char *app, unsigned slot, unsigned *ret);
/* Gives the slot the next number. Returns 0 or -ENOMEM. */
int dialect_number_add(struct dialect_numbers *t, const char *app, unsigned slot);
void dialect_numbers_done(struct dialect_numbers *t);

struct dialect {
	const struct launch *launch;
	const struct launch_worker *worker;
	const char *script; /* that this worker's interpreter runs, or NULL */
	int channel; /* number of its descriptor in the worker */
	unsigned number; /* PM2: dialect_number() */
};

/* Adds the variables for `compat` to ret, which must be empty. Returns 0 or -ENOMEM. */
int dialect_vars(const struct dialect *d, struct environment *ret);

#endif
