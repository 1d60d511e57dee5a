/*
 * The placeholder keeps its identity when it gets a real launch, because slots, operations and the record of
 * releases all point to it.
 */
#include "broodd/core/ops/preparation.h"

#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/model/generation.h"
#include "broodd/core/model/random.h"

void
preparation_begin(struct app *a, struct generation *g)
{
	struct action *act = action_push_app(a, ACTION_PREPARE);

	act->launch = g->launch;
	act->generation = g->number;
	a->release.of = generation_ref(g);
	a->release.given_up = false;
	if (a->release.attempts == 0)
		a->release.trying_us = a->core->now_us;
}

const char *
preparation_get_fault(const struct app *a)
{
	bool is_waiting =
	    a->generation && a->generation->is_unprepared && timer_is_armed(&a->release.timer);

	return is_waiting ? a->release.failure : NULL;
}

static void
on_prepared(struct app *a, struct generation *g, const struct core_target *t)
{
	action_push(a->core, ACTION_FORGET)->launch = g->launch;
	generation_take_launch(g, t);
	/* The master has redirected the output for t. */
	a->output_number = 0;
}

static void
on_unprepared(struct app *a, const struct generation *g, const char *fault)
{
	struct release_command *r = &a->release;
	struct core *c = a->core;

	text_set(r->failure, fault);
	if (r->given_up || !a->ops)
		return;
	/* Anything but a start is a command, such as a rollback, and someone is waiting for its outcome. */
	if (a->ops->kind != OP_START)
		r->failed = g->number;
	else
		timer_arm(&c->timers, &r->timer,
		    c->now_us + backoff_delay_us(g->conf, r->attempts++, core_random(c)));
}

void
preparation_on_result(struct core *c, struct app *a, const struct event *ev)
{
	const struct core_target *t = &ev->prepared.target;
	struct generation *g = a ? a->release.of : NULL;
	bool is_awaited = g && g->is_unprepared;
	bool is_usable = is_awaited && t->conf && app_reserve_for(a, t) == 0;

	if (t->conf && !is_usable)
		action_push(c, ACTION_FORGET)->launch = t->launch;
	if (!is_awaited)
		return;

	if (is_usable)
		on_prepared(a, g, t);
	else
		on_unprepared(a, g, t->conf ? "out of memory" : ev->prepared.fault);
	if (!timer_is_armed(&a->release.timer))
		a->release.attempts = 0;
	a->release.of = NULL;
	generation_unref(c, g);
}
