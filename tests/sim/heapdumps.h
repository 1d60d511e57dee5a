/*
 * A run in which an operator takes a heap snapshot of a worker that has been replaced for it.
 */
#ifndef BROOD_TESTS_SIM_HEAPDUMPS_H
#define BROOD_TESTS_SIM_HEAPDUMPS_H

#include "world.h"

/* The snapshot ends, or is canceled at once, or meets a reload or a stop. */
void live_with_heap_snapshot(struct sim *s);

#endif
