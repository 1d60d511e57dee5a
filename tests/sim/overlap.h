/*
 * overlap: deploys that arrive while a restart is waiting for a migration. intent.c has the rules.
 */
#ifndef BROOD_TESTS_SIM_OVERLAP_H
#define BROOD_TESTS_SIM_OVERLAP_H

#include "world.h"

/* Runs a migration, a scheduled job and a server through several such overlaps. s must be new. */
void live_through_overlaps(struct sim *s);

#endif
