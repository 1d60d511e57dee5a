/*
 * evidence: what a worker has shown. This is the second question of the gate (readiness.h).
 * The answer depends only on the worker's events. A connection that it has accepted stops counting
 * if that socket turns out to have been a port test.
 *
 * A slot remembers the evidence of its workers, because their successors have to show it too. Each
 * slot keeps its own, since a program may listen or report in one slot only. The evidence belongs
 * to a lineage: the generations since the last restart or change of the command. Only ready workers
 * add to it, so a failed rollout erases nothing.
 */
#ifndef BROOD_CORE_EVIDENCE_H
#define BROOD_CORE_EVIDENCE_H

#include "broodd/core/event.h"

struct generation;
struct slot;
struct worker;

/* Sets of signs, which are the values of enum ready_by. */
#define SIGN(by)      (1u << (by))
#define SIGNS_ANY     (SIGN(READY_BY_MAX) - 1)
#define SIGNS_REPORTS (SIGN(READY_BY_NOTIFY) | SIGN(READY_BY_CHANNEL) | SIGN(READY_BY_FD))

enum evidence {
	/* Slots remember these bits, and snapshots save them. */
	EVIDENCE_SERVED = 1,
	EVIDENCE_LISTEN = 2,
	EVIDENCE_ACCEPT = 4,
	EVIDENCE_REPORT = 8,
	EVIDENCE_ALL = 15,
	/* These matter only while the worker is starting. */
	EVIDENCE_SIGN = 16, /* a sign of readiness that counts */
	EVIDENCE_OFFER = 32, /* whether it uses the offered socket */
};

/* Returns the bits that the worker has shown. `counted` is the set of signs that earn EVIDENCE_SIGN. */
unsigned evidence_shown(const struct worker *w, unsigned counted);
/* Returns true if an accepted connection would say something about the worker. */
bool evidence_includes_accept(const struct worker *w);
/* Adds what a serving worker has shown to the evidence of its slot. */
void evidence_record(const struct worker *w);
/* Returns what the workers of g's lineage have shown in the slot, or 0 if none has served there. */
unsigned evidence_of_slot(const struct slot *s, const struct generation *g);

#endif
