/*
 * A run in which new workers start on sockets from which draining workers are still accepting.
 */
#ifndef BROOD_TESTS_SIM_DRAINING_H
#define BROOD_TESTS_SIM_DRAINING_H

#include "world.h"

/* Answers an ACTION_PROBE for process i. */
void draining_on_probe(struct sim *s, int i, enum probe_kind kind);
/* Reloads a server several times, while its old workers outlast every reload. */
void live_with_draining_workers(struct sim *s);

#endif
