/*
 * oom: finds out which processes the kernel has killed for want of memory.
 */
#ifndef BROOD_CORE_OOM_H
#define BROOD_CORE_OOM_H

#include <stdbool.h>
#include <stdint.h>

struct core;
struct event;
struct worker;

/* The kernel has killed so many processes of the worker's control group since it was started. */
void oom_on_kills(struct worker *w, uint64_t kills);
void oom_on_due(struct core *c); /* timer */
/* Returns true if the worker, about which EVENT_EXITED came, was killed by the kernel for want of memory. Each
 * kill explains one death. */
bool oom_explains(struct worker *w, const struct event *ev);

#endif
