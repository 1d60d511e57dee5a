/*
 * shutdown: stops all apps in order, and then makes the master exit.
 */
#ifndef BROOD_CORE_SHUTDOWN_H
#define BROOD_CORE_SHUTDOWN_H

#include "broodd/core/event.h"

struct core;
struct request;

/* Stops the apps whose turn it is. */
void shutdown_in_order(struct core *c);
/* Begins the shutdown, or speeds it up; a slower mode than the current one changes nothing. r gets
 * its reply when the shutdown is complete, and may be NULL. */
void shutdown_begin(struct core *c, enum shutdown_mode mode, struct request *r);
/* Adds ACTION_EXIT if nothing is left to wait for. */
void shutdown_advance(struct core *c);
/* Begins the shutdown if the first start has failed, or if the condition of `exit_when` is met. */
void shutdown_check_exit_when(struct core *c);

#endif
