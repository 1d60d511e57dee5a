/*
 * Removes from a snapshot what an older master did not know, and checks what a new core concludes from the rest.
 */
#include "oldmaster.h"

#include "broodd/core/deploy/rollback.h"
#include "saved.h"

/* Codes that no simulated release has. */
enum { FORMER_OWN = CODES_MAX + 1, FORMER_LINKED, LINKED };

/* --- 0.2.0 knew only the last two generations ------------------------------------------------ */

static struct generation *
generation_before(const struct app *a)
{
	if (a->served != a->generation)
		return a->served;
	return a->retired ? a->retired : a->previous;
}

static void
forget_releases(struct inherited_core *x, struct inherited_app *a)
{
	x->it.knows_releases = false;
	a->it.previous = generation_before(&a->it);
	a->it.served = a->it.retired = NULL;
	a->it.has_served = a->it.deployed.is_rollback = false;
	a->it.rejected = (struct rejections){0};
}

static void
judge_converted(struct sim *s, const struct app *was, const struct app *a)
{
	const struct generation *g = was->generation, *before = generation_before(was);
	const struct generation *back = rollback_target(a);
	bool is_other = before && before->release.number != g->release.number;

	if ((back ? back->launch : NULL) != (is_other ? before->launch : NULL))
		wrong(s, "an upgrade from 0.2.0 has changed the way back");
	if (!g->unproven && is_other && before->number > g->number && before->release.code != 0 &&
	    before->release.code != g->release.code && was->served == g &&
	    rejections_find(&a->rejected, before->release.code) != REJECTION_ROLLED_BACK)
		wrong(s, "an upgrade from 0.2.0 has forgotten a rollback");
}

/* --- 0.3.0 computed some codes differently --------------------------------------------------- */

static void
use_former_codes(struct inherited_core *x, struct inherited_app *a)
{
	(void)x;
	for (size_t i = 0; i < a->generations_len; i++) {
		struct release_id *r = &a->generations[i].target.release;

		r->own = (struct code_change){FORMER_OWN, r->code};
		r->linked = (struct code_change){FORMER_LINKED, LINKED};
	}
	a->it.migrated = FORMER_OWN;
	rejections_set(&a->it.rejected, FORMER_LINKED, REJECTION_ROLLED_BACK);
}

static void
judge_renumbered(struct sim *s, const struct app *was, const struct app *a)
{
	if (was->served && a->migrated != was->served->release.code)
		wrong(s, "an upgrade from 0.3.0 has forgotten which code was migrated");
	if (was->served && rejections_find(&a->rejected, LINKED) != REJECTION_ROLLED_BACK)
		wrong(s, "an upgrade from 0.3.0 has forgotten a rejection");
}

/* --- restoring ------------------------------------------------------------------------------- */

static void
check_upgrade(struct sim *s, void (*make_old)(struct inherited_core *, struct inherited_app *),
    void (*judge)(struct sim *, const struct app *, const struct app *))
{
	struct inherited_core x;
	const struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.inherited = &x}};
	struct action_list actions = {0};
	struct core *copy = core_new(0);

	json_decref(save_core(s, s->core, &x));
	for (size_t i = 0; i < x.apps_len; i++)
		make_old(&x, &x.apps[i]);
	if (core_step(copy, s->now, &ev, &actions) != 0)
		wrong(s, "an older master's snapshot cannot be restored");
	for (const struct app *a = copy->apps; a && !s->wrong; a = a->next)
		judge(s, core_find_app(s->core, a->name), a);
	core_free(copy);
	action_list_done(&actions);
	inherited_done(&x);
}

void
check_old_snapshots(struct sim *s)
{
	check_upgrade(s, forget_releases, judge_converted);
	check_upgrade(s, use_former_codes, judge_renumbered);
}
