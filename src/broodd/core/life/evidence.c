/*
 * Turns the events that a worker has caused into evidence, and remembers it for the slot.
 */
#include "broodd/core/life/evidence.h"

#include "broodd/core/model/cluster.h"

unsigned
evidence_shown(const struct worker *w, unsigned counted)
{
	unsigned signs = w->shown.signs, shown = 0;

	if (signs & counted)
		shown |= EVIDENCE_SIGN;
	if (signs & SIGNS_REPORTS)
		shown |= EVIDENCE_REPORT;
	/* READY=1 is not enough: gunicorn and others send it before they have loaded the app. */
	if (w->shown.accepted || (signs & (SIGN(READY_BY_CHANNEL) | SIGN(READY_BY_FD))))
		shown |= EVIDENCE_ACCEPT;
	if (w->shown.takes || w->speaks || w->shown.judged)
		shown |= EVIDENCE_OFFER;
	return shown;
}

/* Node.js and libbrood report to the master when they listen, so they need no such test. An Einhorn
 * worker accepts long before it acknowledges its start. */
bool
evidence_includes_accept(const struct worker *w)
{
	const struct generation *g = w->generation;

	return !g->plan.asks_to_listen && !g->epollsets &&
	       !(g->plan.acks_startup && (w->startup.owed & EVIDENCE_REPORT));
}

unsigned
evidence_of_slot(const struct slot *s, const struct generation *g)
{
	return s->lineage == g->lineage ? s->evidence : 0;
}

void
evidence_record(const struct worker *w)
{
	struct slot *s = w->slot;
	unsigned shown = evidence_of_slot(s, w->generation) | EVIDENCE_SERVED;

	if (w->shown.listens || (w->shown.signs & SIGN(READY_BY_LISTENING)))
		shown |= EVIDENCE_LISTEN;
	if (w->shown.accepted)
		shown |= EVIDENCE_ACCEPT;
	if (w->shown.announced)
		shown |= EVIDENCE_REPORT;
	s->evidence = shown;
	s->lineage = w->generation->lineage;
}
