/*
 * A run in which a release that looks bad is deployed to an app with visitors.
 */
#ifndef BROOD_TESTS_SIM_BADRELEASE_H
#define BROOD_TESTS_SIM_BADRELEASE_H

#include "world.h"

/* Runs one such deploy. `number` chooses the release's behavior, so that consecutive numbers try all. */
void live_with_suspect_release(struct sim *s, unsigned number);

#endif
