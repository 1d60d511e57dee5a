/*
 * Random app configurations and programs. A new configuration key gets its random value here.
 */
#ifndef BROOD_TESTS_SIM_CONFIGS_H
#define BROOD_TESTS_SIM_CONFIGS_H

#include "world.h"

/* Fills *t with a new random configuration for the app. Returns false when the launches are used
 * up. */
bool fill_target(struct sim *s, struct core_target *t, const char *name);
/* The same for a working server, with no setting that asks the core to give up or to stop it. Returns its launch. */
struct launch *fill_server(struct sim *s, struct core_target *t, unsigned app);
/* Turns such a server into a program that runs once. */
void make_migration(struct sim *s, struct core_target *t);

#endif
