/*
 * resume: bridges the gap between a snapshot and the first step of the core that is restored from it.
 */
#ifndef BROOD_CORE_RESUME_H
#define BROOD_CORE_RESUME_H

#include <stdint.h>

struct core;

/* Repeats the actions whose outcome the old master had not reported. Also postpones the deadlines
 * that have passed since saved_us, the time of the snapshot. With is_stale, it discards the state
 * that may have changed after the snapshot. */
void resume_core(struct core *c, uint64_t saved_us, bool is_stale);

#endif
