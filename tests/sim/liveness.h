/*
 * Rules about what must happen eventually: operations finish, shortages end, the master stops. They
 * run at the end of a simulation.
 */
#ifndef BROOD_TESTS_SIM_LIVENESS_H
#define BROOD_TESTS_SIM_LIVENESS_H

#include "world.h"

/* Checks that asking for fewer workers ends a shortage of processes, whatever was asked for
 * before. */
void find_way_out(struct sim *s);

/* Stops injecting faults, and checks that each operation ends within its app's timeouts. */
void wait_for_operations(struct sim *s);

/* Checks that the master has exited, answered every request, and left no process behind. */
void check_end(struct sim *s);

/* Asks the master to stop, and runs for as long as that may take. */
void stop_the_master(struct sim *s);

#endif
