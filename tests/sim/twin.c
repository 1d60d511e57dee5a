/*
 * Runs a restored copy of the core next to the original, and compares the two.
 */
#include "twin.h"

#include <string.h>

#include "broodd/core/deploy/rollback.h"
#include "saved.h"

/* Returns true for actions that only tell a new master what the old one was doing. */
static bool
is_repetition(const struct sim *s, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, a->worker);

	switch (a->kind) {
	case ACTION_SPAWN:
		return w && w->spawn.pending;
	case ACTION_PROBE:
		return w && (a->probe.kind == PROBE_SHARED || w->probing || w->serving.is_checking);
	case ACTION_RUN_COMMAND:
	case ACTION_PREPARE:
	case ACTION_END_COMMAND:
		return core_find_app(s->core, a->app)->release.of != NULL;
	case ACTION_WATCH:
	case ACTION_BUSY:
	case ACTION_VERIFY:
	case ACTION_WEIGH:
	case ACTION_STEER:
	case ACTION_OUTPUT:
		return true;
	default:
		return false;
	}
}

static void
make_twin(struct sim *s)
{
	struct twin *t = &s->twin;
	struct inherited_core x;
	const struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.inherited = &x}};

	say(s, "a twin is restored from a snapshot");
	check_members(s);
	json_decref(save_core(s, s->core, &x));
	t->core = core_new(0);
	t->last_request = s->asked;
	t->actions.len = 0;
	core_set_exit_when(t->core, s->core->exit_when);
	if (core_step(t->core, s->now, &ev, &t->actions) != 0)
		wrong(s, "a snapshot cannot be restored");
	for (size_t i = 0; i < t->actions.len; i++) {
		const struct action *a = &t->actions.items[i];

		say(s, "    twin: %s %s %s", action_kind_to_string(a->kind), a->app, a->text);
		if (!is_repetition(s, a))
			wrong(s, "restoring a snapshot has an effect of its own");
	}
	inherited_done(&x);
	s->cov->twins++;
}

/* The clients that were waiting when the snapshot was taken get no reply from a restored core. */
static bool
has_same_actions(struct sim *s)
{
	const struct twin *t = &s->twin;
	size_t n = 0;

	for (size_t i = 0; i < s->actions.len; i++) {
		const struct action *a = &s->actions.items[i];

		if (a->kind == ACTION_REPLY && a->reply.request <= t->last_request)
			continue;
		/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): actions start out as zeros */
		if (n == t->actions.len || memcmp(a, &t->actions.items[n++], sizeof(*a)) != 0) {
			say(s, "the twin lacks: %s %s", action_kind_to_string(a->kind), a->text);
			return false;
		}
	}
	return n == t->actions.len;
}

static void
step_twin(struct sim *s, const struct event *ev)
{
	struct twin *t = &s->twin;

	t->actions.len = 0;
	(void)core_step(t->core, s->now, ev, &t->actions);
	if (!has_same_actions(s))
		wrong(s, "a restored core acts differently from the original");
	if (core_next_deadline(t->core) != core_next_deadline(s->core) ||
	    core_next_alarm(t->core) != core_next_alarm(s->core))
		wrong(s, "a restored core has other deadlines than the original");
	s->cov->twin_steps++;
}

/* Commands such as `brood status` and `brood why` show the state itself. */
static void
compare_states(struct sim *s)
{
	for (const struct app *a = s->core->apps, *b = s->twin.core->apps; a && b;
	    a = a->next, b = b->next) {
		if (a->starts != b->starts || a->deaths != b->deaths || a->crashes != b->crashes ||
		    a->slots_len != b->slots_len)
			wrong(s, "a restored core has other counters than the original");
		for (unsigned i = 0; i < a->slots_len && !s->wrong; i++)
			for (unsigned k = 0; k < HISTORY_LEN; k++) {
				const struct history_entry *x = &a->slots[i]->history[k];
				const struct history_entry *y = &b->slots[i]->history[k];

				if (memcmp(x, y, offsetof(struct history_entry, reason)) != 0 ||
				    strcmp(x->reason, y->reason) != 0)
					wrong(s,
					    "a restored core has another history than the original");
			}
	}
}

void
twin_drop(struct sim *s)
{
	core_free(s->twin.core);
	s->twin.core = NULL;
	action_list_done(&s->twin.actions);
}

/* The nth step replaces the twin with probability 1/n, so the last one starts at a uniformly random step. */
static bool
is_due(struct sim *s)
{
	struct twin *t = &s->twin;

	t->rng = t->rng * 6364136223846793005ull + 1442695040888963407ull;
	return (t->rng >> 33) % ++t->steps == 0;
}

/* If a rollback's target is gone, a restored core has nothing to verify, and fails it one event earlier. */
static bool
has_doomed_rollback(const struct core *c)
{
	for (const struct app *a = c->apps; a; a = a->next)
		if (a->ops && a->ops->phase == PHASE_VERIFYING && !rollback_target(a))
			return true;
	return false;
}

/* `brood attach` ends with the master's connections, so a snapshot leaves it out. */
static bool
has_attached_worker(const struct core *c)
{
	for (const struct worker *w = c->workers; w; w = w->by_id.next)
		if (w->serving.is_attached)
			return true;
	return false;
}

void
twin_follow(struct sim *s, const struct event *ev, bool was_short)
{
	bool is_replaced = is_due(s);

	if (was_short || s->core->unanswered ||
	    (ev->kind == EVENT_CONFIGURE && ev->configure.inherited)) {
		twin_drop(s);
		return;
	}
	if (s->twin.core)
		step_twin(s, ev);
	if (s->twin.core && (is_replaced || s->core->exited)) {
		compare_states(s);
		twin_drop(s);
	}
	if (is_replaced && s->core->apps && !s->core->exited && !has_doomed_rollback(s->core) &&
	    !has_attached_worker(s->core))
		make_twin(s);
}
