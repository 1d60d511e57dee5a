/*
 * Reloads of a server with `probe = http:`, to releases that start and then answer the check with 500.
 */
#ifndef BROOD_TESTS_SIM_CHECKS_H
#define BROOD_TESTS_SIM_CHECKS_H

#include "world.h"

/* Starts one such server in an empty core, and reloads it to good and bad releases. */
void live_with_health_check(struct sim *s);
/* Fills t with a release of such a server, and returns its launch, which s owns. `kind`, from 0 to 7, selects the
 * settings that all releases of one run have in common. */
struct launch *checks_fill_release(struct sim *s, struct core_target *t, unsigned kind, int status);
/* Does the same for any app, with the code that the link points to now. */
struct launch *checks_fill_app(
    struct sim *s, struct core_target *t, unsigned app, unsigned kind, int status);
/* Plans what process i of such a server does. */
void checks_plan_life(struct sim *s, int i);
/* Answers ACTION_PROBE for process i of such a server. */
void checks_on_probe(struct sim *s, int i, enum probe_kind kind);
/* Checks an action against how the processes answer. Ignores other runs. */
void checks_judge_action(struct sim *s, const struct action *a);

#endif
