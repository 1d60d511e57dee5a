/*
 * Reloads of servers that open their own ports: second addresses, decoys, `listen = none`, and ports that the master
 * sees only in a sample.
 */
#ifndef BROOD_TESTS_SIM_LISTENERS_H
#define BROOD_TESTS_SIM_LISTENERS_H

#include "world.h"

/* Starts one such server in an empty core, and reloads it to releases that listen in other ways. */
void live_with_listeners(struct sim *s);
/* Plans what process i of such a server does. */
void listeners_plan_life(struct sim *s, int i);
/* Answers ACTION_PROBE for process i of such a server. */
void listeners_on_probe(struct sim *s, int i, enum probe_kind kind);
/* Adds the ports and the children of such a process to an EVENT_SAMPLED. */
void listeners_fill_sample(struct sim *s, const struct proc *p, struct event *ev);
/* Checks ACTION_REPLY against what the processes are doing. Ignores other runs. */
void listeners_judge_reply(struct sim *s, const struct action *a);

#endif
