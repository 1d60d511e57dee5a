/*
 * shutdown: the end of the master.
 */
#ifndef BROOD_CORE_SHUTDOWN_H
#define BROOD_CORE_SHUTDOWN_H

#include "broodd/core/event.h"

struct core;
struct request;

/* Stops the apps whose turn it is. */
void shutdown_in_order(struct core *c);
/* Begins to end the master, or ends it faster; a slower mode than before changes nothing. r waits for the end, and may
 * be NULL. */
void shutdown_begin(struct core *c, enum shutdown_mode mode, struct request *r);
/* Ends the master with ACTION_EXIT if nothing is left to wait for. */
void shutdown_advance(struct core *c);
/* Begins to end the master if the first start has failed, or if the key `exit_when` says so. */
void shutdown_check_exit_when(struct core *c);

#endif
