/*
 * Reloads of a server whose workers share one socket, and that announces itself before it has loaded its app.
 */
#ifndef BROOD_TESTS_SIM_SHAREDSOCKET_H
#define BROOD_TESTS_SIM_SHAREDSOCKET_H

#include "world.h"

/* Starts one such server in an empty core, and reloads it to quick, slow and hanging releases. */
void live_on_shared_socket(struct sim *s);
/* Plans what process i of such a server does. */
void shared_plan_life(struct sim *s, int i);
/* Answers ACTION_PROBE for process i of such a server, as the real master would. */
void shared_on_probe(struct sim *s, int i, enum probe_kind kind);
/* Checks ACTION_REPLY against what the processes are doing. Ignores other runs. */
void shared_judge_reply(struct sim *s, const struct action *a);

#endif
