/*
 * resume: bridges the gap between a snapshot and the first step of the core that is restored from it.
 */
#ifndef BROOD_CORE_RESUME_H
#define BROOD_CORE_RESUME_H

#include <stdbool.h>
#include <stdint.h>

struct core;

/* Repeats the actions whose outcome the old master still owed, and postpones the deadlines that nobody
 * could meet since saved_us, the time of the snapshot. With is_stale, also discards what may
 * have changed after the snapshot. */
void resume_core(struct core *c, uint64_t saved_us, bool is_stale);

#endif
