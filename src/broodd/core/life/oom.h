/*
 * oom: finds out which processes the kernel's OOM killer has killed.
 */
#ifndef BROOD_CORE_OOM_H
#define BROOD_CORE_OOM_H

#include <stdint.h>

struct core;
struct event;
struct worker;

/* EVENT_OOM_KILLS: `kills` is the total for the worker's cgroup since the worker started. */
void oom_on_kills(struct worker *w, uint64_t kills);
void oom_on_due(struct core *c); /* timer */
/* EVENT_EXITED: returns true if the OOM killer killed the worker. Each kill explains only one death. */
bool oom_explains(struct worker *w, const struct event *ev);

#endif
