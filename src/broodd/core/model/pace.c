/*
 * pace: compares the workers of an app, for steering and for moving queues.
 */
#include "broodd/core/model/pace.h"

#include <limits.h>

#include "broodd/core/model/cluster.h"

#define STALL_PENALTY 2 /* a long stall counts like this many waiting clients */

enum pace
pace_of(const struct worker *w)
{
	if (!worker_serves(w))
		return PACE_HUNG;
	if (w->state == WORKER_READY)
		return w->serving.queue_len == 0 ? PACE_FREE : PACE_BUSY;
	return w->serving.is_passed_over || w->serving.missed_ping ? PACE_HUNG : PACE_BUSY;
}

enum pace
pace_best(const struct app *a)
{
	enum pace best = PACE_HUNG;

	for (unsigned i = 0; i < a->slots_len && best != PACE_FREE; i++)
		if (pace_of(a->slots[i]->current) > best)
			best = pace_of(a->slots[i]->current);
	return best;
}

/* Under light traffic, it takes a long time to find out that a stalled worker is hung. Its short
 * queue must not attract clients whenever the others are busy for a moment, so a long stall gets a
 * penalty. If queues cannot be moved, the penalty makes it the last choice. */
unsigned
pace_backlog(const struct worker *w)
{
	unsigned penalty = w->generation->moves_queues ? STALL_PENALTY : UINT_MAX / 2;

	return w->serving.queue_len + (w->serving.stall_logged ? penalty : 0);
}
