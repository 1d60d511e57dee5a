/*
 * An app remembers where the files are, and each worker whether it was started from them.
 */
#include "broodd/core/ops/unmigrated.h"

#include "broodd/core/deploy/deployorder.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/ops/migration.h"

/* Returns true if the files of g have replaced those that b serves. The apps of one deploy may be in different
 * subdirectories of one checkout. */
static bool
is_overwritten_by(const struct app *b, const struct generation *g)
{
	const struct generation *next = step_of(b) ? b->ops->target : NULL;

	if (!b->served || b->served->release.code == 0 || app_is_migration(b))
		return false;
	return b->served->release.place == g->release.place ||
	       (next && b->ops->deploy == g->brought.number && !g->release.has_root &&
	           next->release.place == b->served->release.place);
}

/* Only these two generations are marked. Any other came with a later command, and the user may have
 * restored the files before that. */
void
unmigrated_on_spawn(struct worker *w)
{
	const struct app *a = w->app;

	w->is_unmigrated = w->generation->release.place == a->unmigrated_place &&
	                   (w->generation == a->served || w->generation == a->previous);
}

static void
mark_workers(struct app *a, uint64_t since_us)
{
	for (struct worker *w = a->core->workers; w; w = w->by_id.next)
		if (w->app == a && w->spawned_us >= since_us)
			unmigrated_on_spawn(w);
}

void
unmigrated_on_migration(
    struct app *a, const struct generation *g, uint64_t began_us, bool has_succeeded)
{
	struct core *c = a->core;

	/* A boot brings no new files, and neither does a return to old code. */
	if (!has_succeeded && (g->retries || migration_is_behind(a, g)))
		return;
	if (step_of(a) && c->deploy.began_us != 0)
		began_us = c->deploy.began_us;
	for (struct app *b = c->apps; b; b = b->next) {
		if (!is_overwritten_by(b, g))
			continue;
		if (!has_succeeded) {
			b->unmigrated_place = b->served->release.place;
			mark_workers(b, began_us);
		} else if (a->has_failed_migration) {
			b->unmigrated_place = 0;
		}
		app_touch(b);
	}
	a->has_failed_migration = !has_succeeded;
}

bool
unmigrated_has_slot(const struct slot *s)
{
	return (s->current && s->current->is_unmigrated) || (s->next && s->next->is_unmigrated);
}
