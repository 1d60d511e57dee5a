/*
 * Remembers how the workers of each slot became ready.
 */
#include "broodd/core/evidence.h"

#include "broodd/core/cluster.h"

static unsigned
evidence_of(const struct slot *s, const struct generation *g)
{
	return s->lineage == g->lineage ? s->evidence : 0;
}

void
evidence_record(const struct worker *w)
{
	struct slot *s = w->slot;
	bool listens = w->listens || (w->startup.signs >> READY_BY_LISTENING & 1);

	s->evidence =
	    evidence_of(s, w->generation) | EVIDENCE_SERVED | (listens ? EVIDENCE_LISTEN : 0) |
	    (w->startup.accepted ? EVIDENCE_ACCEPT : 0) | (w->announced ? EVIDENCE_REPORT : 0);
	s->lineage = w->generation->lineage;
}

unsigned
evidence_owed(const struct slot *s, const struct generation *g)
{
	const struct app *a = s->app;
	unsigned shown = evidence_of(s, g);

	if (schedule_is_set(g))
		return 0;
	for (unsigned i = 0; i < a->slots_len && evidence_of(s, g) == 0; i++) {
		unsigned other = evidence_of(a->slots[i], g);

		if (other != 0)
			shown = shown != 0 ? shown & other : other;
	}
	return shown & ~(unsigned)EVIDENCE_SERVED;
}

bool
evidence_is_borrowed(const struct worker *w)
{
	return w->startup.owed != 0 && evidence_of(w->slot, w->generation) == 0;
}

bool
evidence_needs_gate(const struct generation *g, unsigned owed)
{
	if (!g->plan.addressable || g->epollsets)
		return false;
	switch (g->conf->ready) {
	case READY_AUTO:
		return (owed & EVIDENCE_REPORT) != 0;
	case READY_NOTIFY:
	case READY_CHANNEL:
	case READY_FD:
	case READY_DELAY:
	case READY_HTTP:
		return true;
	case READY_LISTENING:
	case READY_TCP: /* a worker that accepts a client has passed these two */
	case READY_EXEC: /* the command may connect like a client */
	case READY_MAX:
		break;
	}
	return false;
}
