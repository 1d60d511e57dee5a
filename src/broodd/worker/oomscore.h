/*
 * oomscore: makes a starting worker the OOM killer's first choice, and undoes that (core/deploy/headroom.h).
 */
#ifndef BROOD_PROCESS_OOMSCORE_H
#define BROOD_PROCESS_OOMSCORE_H

struct action;
struct loop;

/* Performs ACTION_OOM_SCORE, for the worker and its descendants. A process that has chosen its own score
 * keeps it. Logs a warning if a score cannot be restored. */
void oomscore_apply(struct loop *l, const struct action *a);

#endif
