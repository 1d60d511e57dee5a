/*
 * A server with periodic health checks lives through an outage of its database, on a steered or a shared socket.
 */
#ifndef BROOD_TESTS_SIM_DATABASE_H
#define BROOD_TESTS_SIM_DATABASE_H

#include "world.h"

/* Starts one such server in an empty core, and watches it until long after the outage. */
void live_through_database_outage(struct sim *s);
/* The same, for a server that boots during a short outage. */
void live_through_boot_in_outage(struct sim *s);
/* Answers ACTION_PROBE for process i of such a server. */
void database_on_probe(struct sim *s, int i, enum probe_kind kind);
/* Checks an action against how the processes answer. Ignores other runs. */
void database_judge_action(struct sim *s, const struct action *a);

#endif
