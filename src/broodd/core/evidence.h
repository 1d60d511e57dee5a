/*
 * evidence: what the workers of an app have shown, and later workers therefore have to show before
 * they are ready under `ready = auto`.
 *
 * Each slot keeps its own evidence, because a program may listen or report in one slot only. The
 * evidence belongs to a lineage: the generations since the last restart or change of the command.
 * Only ready workers add to it, so a failed rollout erases nothing.
 */
#ifndef BROOD_CORE_EVIDENCE_H
#define BROOD_CORE_EVIDENCE_H

#include <stdbool.h>

struct generation;
struct slot;
struct worker;

/* These bits are saved in snapshots. */
enum evidence {
	EVIDENCE_SERVED = 1,
	EVIDENCE_LISTEN = 2,
	EVIDENCE_ACCEPT = 4,
	EVIDENCE_REPORT = 8,
	EVIDENCE_ALL = 15,
};

/* Adds what a serving worker has shown to the evidence of its slot. */
void evidence_record(const struct worker *w);
/* Returns the bits that a new worker of g has to show in slot s. A slot without evidence of its own
 * borrows what all the other slots have shown. */
unsigned evidence_owed(const struct slot *s, const struct generation *g);
/* Returns true if the starting worker owes something only because other slots have shown it. */
bool evidence_is_borrowed(const struct worker *w);
/* Returns true if a worker of g that owes these bits may accept connections before it is ready, so
 * that clients have to be kept away from its socket. */
bool evidence_needs_gate(const struct generation *g, unsigned owed);

#endif
