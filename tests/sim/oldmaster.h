/*
 * Rules about what a core makes of the releases in an older master's snapshot.
 */
#ifndef BROOD_TESTS_SIM_OLDMASTER_H
#define BROOD_TESTS_SIM_OLDMASTER_H

#include "world.h"

/* Restores throwaway copies of the core as 0.2.0 and 0.3.0 would have saved it. The run is not affected. */
void check_old_snapshots(struct sim *s);

#endif
