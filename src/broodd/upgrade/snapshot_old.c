/*
 * snapshot_old: translates between the complete snapshot of an app and the partial one of older masters.
 */
#include "broodd/upgrade/snapshot_old.h"

#include <string.h>

#include "broodd/core/snapshot/snapshot.h"
#include "lib/proto/fields.h"

#define LEN(a)        (sizeof(a) / sizeof((a)[0]))
#define HOLD_GRACE_US 100000

/* Older masters keep these members of the running generation in the app. */
static const struct field moved_fields[] = {
    FIELD_OF(struct generation, "epollsets", epollsets, FIELD_BOOL, 0),
    FIELD_OF(struct generation, "released", released, FIELD_BOOL, 0),
    FIELD_OF(struct generation, "told_uncounted", told_uncounted, FIELD_BOOL, 0),
};

void
snapshot_old_save(json_t *app)
{
	const json_t *generations = json_object_get(app, "generations");
	const json_t *first = json_array_get(generations, 0);
	json_t *g;
	size_t i;

	for (i = 0; i < LEN(moved_fields); i++)
		if (json_is_true(json_object_get(first, moved_fields[i].name)))
			(void)json_object_set_new(app, moved_fields[i].name, json_true());
	json_array_foreach(generations, i, g)
	{
		if (json_equal(json_object_get(g, "ports"), json_object_get(first, "ports")))
			(void)json_object_set_new(g, "same_ports", json_true());
	}
}

static uint64_t
get_number(const json_t *o, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(o, name));
}

/* A canary's hold continues for the time it has left, but always long enough to notice a canary that died
 * meanwhile. */
static void
complete_generations(const json_t *list, uint64_t now_us, struct inherited_app *x)
{
	struct generation *first = &x->generations[0].it;

	for (size_t i = 0; i < x->generations_len; i++) {
		const json_t *saved = json_array_get(list, i);
		uint64_t until_us = get_number(saved, "hold_until_us");
		struct generation *g = &x->generations[i].it;

		g->ports =
		    json_is_true(json_object_get(saved, "same_ports")) ? first->number : g->number;
		if (until_us > 0)
			g->hold_us = HOLD_GRACE_US + (until_us > now_us ? until_us - now_us : 0);
	}
	first->canary = 0;
	if (x->it.previous && (x->it.previous == first || x->it.previous->ports != first->ports))
		x->it.previous = NULL;
}

/* The task becomes the head of the queue. */
static const char *
complete_operations(const json_t *saved, struct inherited_app *x)
{
	static const enum op_kind kinds[] = {OP_START, OP_RESTART, OP_RELOAD};
	uint64_t task = get_number(saved, "task");
	struct generation *to = inherited_find_generation(x, get_number(saved, "task_generation"));

	if (task > LEN(kinds))
		return "task";
	if (task > 0) {
		memmove(x->ops + 1, x->ops, x->ops_len++ * sizeof(*x->ops));
		x->ops[0] = (struct inherited_op){.it = {.kind = kinds[task - 1], .slot = -1}};
		/* A start without a target leaves the workers that are serving alone. */
		if (x->ops[0].it.kind != OP_START || to != x->it.generation)
			x->ops[0].it.target = to;
	}
	for (size_t i = 0; i < x->ops_len; i++) {
		struct op *op = &x->ops[i].it;

		if (op->kind == OP_RELOAD && !op->target)
			op->target = x->it.generation;
		if (op->workers > x->it.asked_len)
			x->it.asked_len = op->workers;
	}
	return NULL;
}

/* A deadline was saved whether or not its timer was armed. The core arms those of starting workers. */
static void
complete_worker(struct worker *w, struct app *a)
{
	w->start_us = w->spawned_us;
	w->timer.index = w->cause != CAUSE_NONE
	                     ? !w->drain.written_off
	                     : w->state != WORKER_STARTING && w->replace_cause != CAUSE_NONE;
	a->shares |= w->back > 0;
	a->recycles |= w->serving.exceeded != LIMIT_NONE;
}

const char *
snapshot_old_load(const json_t *saved, uint64_t now_us, struct inherited_app *x)
{
	const char *bad;

	if (x->generations_len == 0)
		return "generations";
	complete_generations(json_object_get(saved, "generations"), now_us, x);
	for (unsigned i = 0; i < x->it.slots_len + x->it.spares_len; i++) {
		struct slot *s = &x->slots[i];

		s->timer.index = s->state == SLOT_BACKOFF;
		if (!s->generation && i < x->it.slots_len)
			s->generation = x->it.generation;
	}
	for (size_t i = 0; i < x->workers_len; i++)
		complete_worker(&x->workers[i].it, &x->it);
	bad = fields_load(saved, moved_fields, LEN(moved_fields), &x->generations[0].it);
	return bad ? bad : complete_operations(saved, x);
}
