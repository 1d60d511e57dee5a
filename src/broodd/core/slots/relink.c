/*
 * Moves slots to a new release one at a time, as their workers exit.
 */
#include "broodd/core/slots/relink.h"

#include <errno.h>

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/death.h"
#include "broodd/core/model/generation.h"
#include "broodd/core/deploy/rollback.h"
#include "broodd/core/slots/slot.h"

/* Returns true if slots may follow the link now. While an operation is queued, that operation chooses
 * the release. An app with a release command needs a reload, which runs that command first. */
static bool
may_follow(const struct app *a)
{
	return a->wanted == APP_RUN && !a->ops && a->core->shutdown == SHUTDOWN_NONE &&
	       !a->generation->conf->release && !schedule_is_set(a->generation);
}

bool
relink_applies(const struct worker *w)
{
	return w->slot->current == w && !w->slot->spare && !w->slot->next && may_follow(w->app) &&
	       w->generation->conf->restart == RESTART_ALWAYS;
}

int
relink_offer(struct app *a, const struct core_target *t)
{
	struct generation *g;

	if (!may_follow(a) || rollback_is_rejected(a->core, a, t->release.code))
		return -EBUSY;
	g = generation_new(t, a->last_number + 1);
	if (!g)
		return -ENOMEM;
	a->last_number++;
	g->brought.number = ++a->core->deploy.last;
	g->ports = a->generation->ports;
	g->lineage = a->generation->lineage;
	generation_unref(a->core, a->linked);
	a->linked = g;
	return 0;
}

void
relink_on_served(struct app *a, struct generation *g)
{
	g->unproven = g->retries = false;
	if (g == a->linked)
		rollback_make_current(a, g);
}

void
relink_on_death(struct slot *s, const struct death *d)
{
	struct app *a = s->app;
	bool is_clean = d->end.cause == CAUSE_EXIT && d->end.code == 0 && !d->end.daemonised;
	struct generation *g = s->generation;

	if (a->linked && rollback_is_rejected(a->core, a, a->linked->release.code))
		generation_assign(a->core, &a->linked, NULL);
	if (is_clean && may_follow(a)) {
		g = a->linked ? a->linked : a->generation;
	} else if (!is_clean && g->unproven && g != a->generation &&
	           a->rollout.state == ROLLOUT_NONE) {
		note_slot(s, NOTE_ROLLOUT_FAILED, true,
		    "the linked release failed to start (%s); going back to the previous version",
		    d->reason);
		rollback_reject(a, g->release.code);
		if (g == a->linked)
			generation_assign(a->core, &a->linked, NULL);
		g = a->generation;
	}
	if (g != s->generation)
		slot_set_generation(s, g);
}
