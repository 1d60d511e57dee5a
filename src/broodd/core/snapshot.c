/*
 * snapshot: see the header. The new core takes a worker in the state that it had, and starts again what
 * belongs to that state: deadlines, probes, and the actions that the old master had under way for it.
 *
 * The new core does not get the history of slots, the account of earlier deaths, and the way back to the
 * generation before.
 */
#include "broodd/core/snapshot.h"

#include <errno.h>
#include <string.h>

#include "lib/util/mem.h"
#include "broodd/core/actionlist.h"
#include "broodd/core/app.h"
#include "broodd/core/cluster.h"
#include "broodd/core/generation.h"
#include "broodd/core/leave.h"
#include "broodd/core/opqueue.h"
#include "broodd/core/readiness.h"
#include "broodd/core/recycle.h"
#include "broodd/core/release.h"
#include "broodd/core/slot.h"
#include "broodd/core/spare.h"
#include "broodd/core/stall.h"
#include "broodd/core/steeringset.h"
#include "broodd/core/worker.h"

/* --- describing ----------------------------------------------------------------------------- */

/* Returns the worker that keeps the app busy, or NULL. */
static const struct worker *
find_busy(const struct slot *s)
{
	if (s->next)
		return s->next;
	if (s->current && s->current->spawn.pending)
		return s->current;
	for (const struct worker *w = s->leaving; w; w = w->next_leaving)
		if (w->spawn.pending || (w->drain.leftovers_only && !w->drain.written_off))
			return w;
	return NULL;
}

static const char *
why_app_is_busy(const struct app *a)
{
	if (a->ops || a->rollout.state != ROLLOUT_NONE)
		return "an operation is in progress";
	if (a->wanted == APP_GO)
		return "an app is being removed";
	if (a->release.of)
		return "a release command is running";
	for (unsigned i = 0; i < a->slots_len; i++)
		if (find_busy(a->slots[i]))
			return "a worker is being replaced or started";
	for (unsigned i = 0; i < a->spares_len; i++)
		if (find_busy(a->spares[i]))
			return "a spare worker is being started";
	return NULL;
}

const char *
core_why_busy(const struct core *c)
{
	if (c->shutdown != SHUTDOWN_NONE)
		return "the master is stopping";
	if (!c->started)
		return "startup has not finished";
	for (const struct app *a = c->apps; a; a = a->next) {
		const char *why = why_app_is_busy(a);

		if (why)
			return why;
	}
	return NULL;
}

static const struct slot *
nth(const struct app *a, unsigned i)
{
	return i < a->slots_len ? a->slots[i] : a->spares[i - a->slots_len];
}

/* The operation that was under way for an app, and the generation that the app ran before. */
struct unfinished {
	enum inherited_task task;
	const struct generation *runs, *to;
};

static struct unfinished
unfinished_rollout(const struct app *a)
{
	const struct rollout *r = &a->rollout;

	switch (r->state) {
	case ROLLOUT_WAITING:
	case ROLLOUT_FORWARD:
		return (struct unfinished){INHERITED_ROLLOUT, r->from, r->to};
	case ROLLOUT_VERIFYING:
	case ROLLOUT_BACK:
		return (struct unfinished){INHERITED_ROLLOUT, r->to, r->from};
	case ROLLOUT_NONE:
	case ROLLOUT_STATE_MAX:
		break;
	}
	return (struct unfinished){INHERITED_NO_TASK, a->generation, NULL};
}

/* The head of the queue becomes the task if it has work left that brings up a generation. */
static struct unfinished
find_unfinished(const struct app *a)
{
	struct unfinished u = unfinished_rollout(a);
	const struct op *op = u.task == INHERITED_NO_TASK ? a->ops : NULL;

	if (op && op->kind == OP_RESTART)
		u = (struct unfinished){INHERITED_RESTART, a->generation, op->target};
	else if (op && op->kind == OP_START && !op->running)
		u = (struct unfinished){INHERITED_START, a->generation, op->target};
	else if (op && op->kind == OP_RELOAD && !op->running)
		u = (struct unfinished){INHERITED_ROLLOUT, a->generation, op->target};
	u.to = u.to ? u.to : a->generation;
	u.runs = u.runs ? u.runs : u.to;
	return u;
}

/* Returns the first operation that the new core has to perform after the task. One that has begun has had its effect,
 * but a stop is repeated, so that the next operation still waits until the workers are gone. */
static const struct op *
first_queued(const struct app *a, const struct unfinished *u)
{
	const struct op *op = a->ops;

	if (op && (u->task != INHERITED_NO_TASK || (op->running && op->kind != OP_STOP)))
		return op->next;
	return op;
}

void
inherited_each_generation(
    const struct app *a, void (*fn)(void *arg, const struct generation *g), void *arg)
{
	struct unfinished u = find_unfinished(a);

	fn(arg, u.runs);
	if (u.task != INHERITED_NO_TASK)
		fn(arg, u.to);
	if (a->previous)
		fn(arg, a->previous);
	for (const struct op *op = first_queued(a, &u); op; op = op->next)
		if (op->target)
			fn(arg, op->target);
	for (unsigned i = 0; i < a->slots_len + a->spares_len; i++) {
		const struct slot *s = nth(a, i);

		if (s->generation)
			fn(arg, s->generation);
		if (s->next)
			fn(arg, s->next->generation);
		for (const struct worker *w = s->leaving; w; w = w->next_leaving)
			fn(arg, w->generation);
	}
}

static void
describe_worker(
    struct inherited_app *x, const struct worker *w, enum inherited_place place, unsigned at)
{
	struct inherited_worker *to = &x->workers[x->workers_len];
	bool spare = at >= x->it.slots_len;

	if (!w || w->pid == 0 || (w->drain.leftovers_only && !w->drain.written_off))
		return;
	to->it = *w;
	to->place = place;
	to->spare = spare;
	to->slot = spare ? at - x->it.slots_len : at;
	to->generation = w->generation->number;
	x->workers_len++;
}

/* A worker without a process is no fact: its slot starts one when it has a new master. Neither is the failure
 * of a slot, if its rollout begins again. */
static void
describe_slot(const struct slot *s, bool tries_again, struct slot *to)
{
	bool has_worker = s->current && s->current->pid != 0;

	*to = *s;
	to->blocked = false; /* the next start finds out */
	tries_again &= s->state == SLOT_FAILED && !release_is_missing(s->generation);
	if ((s->state != SLOT_STARTING || has_worker) && !tries_again)
		return;
	to->state = SLOT_BACKOFF;
	to->timer.due_us = s->app->core->now_us;
}

int
inherited_describe(const struct app *a, struct inherited_app *ret)
{
	unsigned n = a->slots_len + a->spares_len;
	struct unfinished u = find_unfinished(a);
	const struct core *c = a->core;

	if (!u.runs)
		return -ENOENT;
	*ret = (struct inherited_app){.it = *a, .task = u.task, .last_worker = c->last_worker};
	if (u.task != INHERITED_NO_TASK)
		ret->to = u.to->number;
	ret->generation = u.runs->number;
	ret->previous = a->previous ? a->previous->number : 0;
	for (const struct op *op = first_queued(a, &u); op && ret->ops_len < INHERITED_OPS_MAX;
	     op = op->next)
		ret->ops[ret->ops_len++] =
		    (struct inherited_op){*op, op->target ? op->target->number : 0};
	ret->epollsets = u.runs->epollsets;
	ret->released = u.runs->released;
	ret->told_uncounted = u.runs->told_uncounted;
	ret->slots = mem_calloc(n + 1, sizeof(*ret->slots));
	ret->slot_generations = mem_calloc(n + 1, sizeof(*ret->slot_generations));
	ret->workers = mem_calloc(a->alive + 1, sizeof(*ret->workers));
	if (!ret->slots || !ret->slot_generations || !ret->workers) {
		inherited_done(ret);
		return -ENOMEM;
	}
	for (unsigned i = 0; i < n; i++) {
		const struct slot *s = nth(a, i);

		describe_slot(s, u.task == INHERITED_ROLLOUT && !s->spare, &ret->slots[i]);
		ret->slot_generations[i] = s->generation ? s->generation->number : 0;
		describe_worker(ret, s->current, INHERITED_CURRENT, i);
		describe_worker(ret, s->next, INHERITED_NEXT, i);
		for (const struct worker *w = s->leaving; w; w = w->next_leaving)
			describe_worker(ret, w, INHERITED_LEAVING, i);
	}
	return 0;
}

void
inherited_done(struct inherited_app *x)
{
	mem_free(x->slots);
	mem_free(x->slot_generations);
	mem_free(x->workers);
	x->slots = NULL;
	x->slot_generations = NULL;
	x->workers = NULL;
	x->workers_len = 0;
}

/* --- checking ------------------------------------------------------------------------------- */

/* Returns true if the slot has taken a spare that does not serve yet. */
static bool
has_taken_spare(const struct inherited_app *x, unsigned slot)
{
	for (size_t i = 0; i < x->workers_len; i++)
		if (!x->workers[i].spare && x->workers[i].slot == slot &&
		    x->workers[i].place == INHERITED_CURRENT)
			return x->workers[i].it.promoted;
	return false;
}

static bool
fits_place(const struct inherited_app *x, const struct inherited_worker *w, const struct slot *s)
{
	bool starts = w->it.state == WORKER_STARTING;

	switch (w->place) {
	case INHERITED_CURRENT:
		if (s->state == SLOT_SERVING)
			return w->spare ? w->it.state == WORKER_PARKED : worker_serves(&w->it);
		return s->state == SLOT_STARTING && starts;
	case INHERITED_NEXT:
		return starts && !w->spare &&
		       (s->state == SLOT_SERVING || has_taken_spare(x, w->slot));
	case INHERITED_LEAVING:
		return w->it.cause != CAUSE_NONE && w->it.step != LEAVE_NONE &&
		       (w->it.state == WORKER_DRAINING || w->it.state == WORKER_STOPPING);
	case INHERITED_PLACE_MAX:
		break;
	}
	return false;
}

/* Returns true if the slot has the worker that its state asks for. */
static bool
is_complete(const struct inherited_app *x, unsigned at)
{
	enum slot_state state = x->slots[at].state;
	unsigned found = 0;

	for (size_t i = 0; i < x->workers_len; i++) {
		const struct inherited_worker *w = &x->workers[i];

		found += w->place == INHERITED_CURRENT &&
		         w->slot + (w->spare ? x->it.slots_len : 0) == at;
	}
	return found == (state == SLOT_SERVING || state == SLOT_STARTING);
}

static const char *
check_worker(const struct inherited_app *x, const struct inherited_worker *w)
{
	if (w->it.id == 0 || w->it.pid <= 1)
		return "a worker has no process";
	if (w->slot >= (w->spare ? x->it.spares_len : x->it.slots_len))
		return "a worker is in no slot";
	if (w->it.back > w->slot || (w->spare && w->it.back > 0))
		return "a worker has no socket";
	if (!fits_place(x, w, &x->slots[w->slot + (w->spare ? x->it.slots_len : 0)]))
		return "a worker does not match its slot";
	for (const struct inherited_worker *other = x->workers; other < w; other++)
		if (other->it.id == w->it.id || other->it.pid == w->it.pid)
			return "a worker is listed twice";
	return NULL;
}

const char *
inherited_check(const struct inherited_app *x)
{
	const char *bad;

	if (x->generation == 0 || x->it.last_number < x->generation || x->it.last_number < x->to)
		return "an app has no generation";
	if (x->it.slots_len > 2 * CONF_WORKERS_MAX || x->it.spares_len > CONF_WORKERS_MAX ||
	    x->it.target_len > x->it.slots_len || x->it.target_len > CONF_WORKERS_MAX)
		return "an app has too many slots";
	for (size_t i = 0; i < x->workers_len; i++)
		if ((bad = check_worker(x, &x->workers[i])))
			return bad;
	for (unsigned i = 0; i < x->it.slots_len + x->it.spares_len; i++) {
		if (!is_complete(x, i))
			return "a slot has no worker, or two";
		if (x->slots[i].back > i)
			return "a slot has no socket";
	}
	return NULL;
}

/* --- taking over ---------------------------------------------------------------------------- */

/* Returns the time at which a deadline of the old core is due in this one. */
static uint64_t
due_of(const struct core *c, const struct timer *t)
{
	return t->due_us > c->now_us ? t->due_us : c->now_us;
}

static void
resume_leaving(struct worker *w, const struct timer *due)
{
	struct core *c = w->app->core;

	if (w->drain.written_off) {
		c->written_off++;
		return;
	}
	timer_arm(&c->timers, &w->timer, due_of(c, due));
	if (w->step == LEAVE_CUT || w->step == LEAVE_QUIET)
		action_push_worker(w, ACTION_WATCH)->watch.kind =
		    w->step == LEAVE_CUT ? WATCH_EMPTY : WATCH_QUIET;
}

static void
resume_serving(struct worker *w, const struct timer *due)
{
	struct core *c = w->app->core;

	w->state = WORKER_READY; /* if it is stalled, its queue shows that again */
	stall_begin(w);
	recycle_begin(w);
	if (w->serving.exceeded != LIMIT_NONE)
		w->app->recycles = true;
	if (w->replace_cause != CAUSE_NONE)
		timer_arm(&c->timers, &w->timer, due_of(c, due));
}

static void
resume(struct worker *w, const struct worker *from)
{
	switch (w->state) {
	case WORKER_STARTING:
		ready_await(w);
		break;
	case WORKER_READY:
	case WORKER_STALLED:
		resume_serving(w, &from->timer);
		break;
	case WORKER_DRAINING:
	case WORKER_STOPPING:
		resume_leaving(w, &from->timer);
		break;
	case WORKER_PARKED:
	case WORKER_IDLE:
	case WORKER_DEAD:
	case WORKER_STATE_MAX:
		break;
	}
}

static void
take_place(struct slot *s, struct worker *w, enum inherited_place place)
{
	switch (place) {
	case INHERITED_CURRENT:
		s->current = w;
		break;
	case INHERITED_NEXT:
		s->next = w;
		break;
	case INHERITED_LEAVING:
		w->next_leaving = s->leaving;
		s->leaving = w;
		break;
	case INHERITED_PLACE_MAX:
		break;
	}
}

static int
take_worker(struct slot *s, const struct inherited_worker *from, struct generation *g)
{
	struct app *a = s->app;
	struct core *c = a->core;
	struct worker *w = slot_reserve_timers(c) == 0 ? mem_alloc(sizeof(*w)) : NULL;

	if (!w)
		return -ENOMEM;
	*w = from->it;
	memset(&w->by_id, 0, sizeof(w->by_id));
	w->app = a;
	w->slot = s;
	w->next_leaving = NULL;
	w->spawn.pending = w->probing = w->serving.ping_pending = w->serving.cpu_probe_pending =
	    w->serving.stall_logged = w->serving.missed_ping = false;
	w->serving.stalled_us = 0;
	w->start_us = w->spawned_us;
	w->alive_us = c->now_us; /* nobody has listened for a moment */
	timer_init(&w->timer, TIMER_WORKER, w);
	timer_init(&w->check, TIMER_CHECK, w);
	timer_init(&w->probe, TIMER_PROBE, w);
	timer_init(&w->life, TIMER_LIFE, w);
	HASH_ADD(by_id, c->workers, id, sizeof(w->id), w);
	if (!w->by_id.tbl) {
		mem_free(w);
		return -ENOMEM;
	}
	w->generation = generation_ref(g);
	c->alive++;
	a->alive++;
	a->shares |= w->back > 0;
	take_place(s, w, from->place);
	if (w->leads && from->place == INHERITED_CURRENT)
		a->leader = w;
	return 0;
}

/* The generations of an app that is being taken over. */
struct generations {
	struct generation *own; /* that of the app */
	struct generation **others; /* in the order of inherited_app.others */
	const struct inherited_app *x;
};

static struct generation *
find_generation(const struct generations *all, unsigned number)
{
	for (size_t i = 0; i < all->x->others_len; i++)
		if (all->x->others[i].number == number)
			return all->others[i];
	return all->own;
}

/* Generations that nobody has got go back to the master. */
static void
release_generations(struct core *c, struct generations *all)
{
	for (size_t i = 0; all->others && i < all->x->others_len; i++)
		generation_unref(c, all->others[i]);
	mem_free(all->others);
}

static int
make_generations(struct app *a, const struct inherited_app *x, struct generations *ret)
{
	*ret = (struct generations){.own = a->generation, .x = x};
	ret->others = mem_calloc(x->others_len + 1, sizeof(struct generation *));
	for (size_t i = 0; ret->others && i < x->others_len; i++) {
		const struct inherited_generation *g = &x->others[i];

		ret->others[i] = generation_new(g->target, g->number);
		if (!ret->others[i])
			return -ENOMEM;
		ret->others[i]->released = g->released;
		if (g->target->same_ports)
			ret->others[i]->ports = a->generation->ports;
	}
	return ret->others ? 0 : -ENOMEM;
}

/* A slot of the new core, which has the one that it is to have. */
static void
take_slot(struct slot *s, const struct slot *from)
{
	struct core *c = s->app->core;

	s->state = from->state;
	s->seat = from->seat;
	s->back = from->back;
	s->drained = from->drained;
	s->blocked = from->blocked;
	s->recycled = from->recycled;
	s->ended_as_job = from->ended_as_job;
	s->at = from->at;
	s->at_generation = from->at_generation;
	s->at_number = from->at_number;
	s->stalls = from->stalls;
	memcpy(s->reason, from->reason, sizeof(s->reason));
	s->since_us = from->since_us;
	s->restarts = from->restarts;
	s->last_code = from->last_code;
	s->last_signal = from->last_signal;
	if (s->state == SLOT_BACKOFF)
		timer_arm(&c->timers, &s->timer, due_of(c, &from->timer));
}

/* Reserves what the target may need without growing. */
static int
reserve_for(struct app *a, const struct core_target *t)
{
	unsigned spares = t->plan.asks_to_listen ? t->conf->spares : 0;

	return app_reserve(a, t->workers) != 0 || app_reserve(a, t->shared_workers) != 0 ||
	               app_reserve(a, t->most_workers) != 0 || spare_reserve(a, spares) != 0
	           ? -ENOMEM
	           : 0;
}

static int
take_slots(struct app *a, const struct core_target *t, const struct generations *all)
{
	const struct inherited_app *x = all->x;

	if (app_reserve(a, x->it.slots_len) != 0 || reserve_for(a, t) != 0)
		return -ENOMEM;
	for (size_t i = 0; i < x->others_len; i++)
		if (reserve_for(a, x->others[i].target) != 0)
			return -ENOMEM;
	while (a->slots_len < x->it.slots_len) {
		struct slot *s = slot_new(
		    a, a->slots_len, find_generation(all, x->slot_generations[a->slots_len]));

		if (!s)
			return -ENOMEM;
		a->slots[a->slots_len++] = s;
		take_slot(s, &x->slots[s->index]);
	}
	if (spare_reserve(a, x->it.spares_len) != 0)
		return -ENOMEM;
	for (unsigned i = 0; i < x->it.spares_len; i++) {
		const struct slot *from = &x->slots[x->it.slots_len + i];
		unsigned number = x->slot_generations[x->it.slots_len + i];

		if (number != 0)
			generation_assign(
			    a->core, &a->spares[i]->generation, find_generation(all, number));
		a->spares[i]->index = from->index;
		take_slot(a->spares[i], from);
	}
	a->target_len = x->it.target_len;
	return 0;
}

static void
take_counters(struct app *a, const struct inherited_app *x)
{
	const struct app *from = &x->it;

	a->wanted = from->wanted;
	a->last_number = from->last_number;
	a->scaled = from->scaled;
	a->ever_ready = from->ever_ready;
	a->kind = from->kind;
	a->first_us = from->first_us;
	a->tells_ready = from->tells_ready;
	a->starts = from->starts;
	a->deaths = from->deaths;
	a->crashes = from->crashes;
	a->alarm.due_s = from->alarm.due_s;
	a->alarm.run_waits = from->alarm.run_waits;
	a->alarm.restart_us = from->alarm.restart_us;
	a->alarm.cron = a->generation->conf->schedule.text ? a->generation->conf->schedule.cron
	                                                   : a->generation->conf->restart_at.cron;
}

/* A rollout that begins again starts its own replacements. If the old master was killed, a worker may have taken over
 * after its last record, and have requests inside: so it leaves like one that serves. */
static void
stop_other_generation(const struct slot *s)
{
	struct worker *w = s->next;

	if (!w || w->generation == s->generation)
		return;
	if (worker_is_steered(w))
		w->state = WORKER_READY;
	worker_leave(w, CAUSE_RELOAD, "resuming the rollout", false);
}

static int
take_parts(struct app *a, const struct core_target *t, const struct generations *all)
{
	const struct inherited_app *x = all->x;

	if (take_slots(a, t, all) != 0)
		return -ENOMEM;
	for (size_t i = 0; i < x->workers_len; i++) {
		const struct inherited_worker *w = &x->workers[i];
		struct slot *s = w->spare ? a->spares[w->slot] : a->slots[w->slot];

		if (take_worker(s, w, find_generation(all, w->generation)) != 0)
			return -ENOMEM;
	}
	/* Only now, since deadlines and probes may depend on the other workers. */
	for (size_t i = 0; i < x->workers_len; i++)
		resume(core_find_worker(a->core, x->workers[i].it.id), &x->workers[i].it);
	for (unsigned i = 0; i < a->slots_len; i++)
		stop_other_generation(a->slots[i]);
	return 0;
}

/* Lets the app begin again with what was under way. */
static int
begin_again(struct app *a, const struct generations *all)
{
	static const enum op_kind kinds[INHERITED_TASK_MAX] = {
	    [INHERITED_START] = OP_START,
	    [INHERITED_RESTART] = OP_RESTART,
	    [INHERITED_ROLLOUT] = OP_RELOAD,
	};
	const struct op_args args = {.slot = -1};

	if (all->x->task == INHERITED_NO_TASK)
		return 0;
	if (opqueue_add(a, kinds[all->x->task], &args, NULL) != 0)
		return -ENOMEM;
	/* A start of what the app runs leaves those of its workers alone that serve, also of another generation. */
	if (all->x->task != INHERITED_START || all->x->to != all->x->generation)
		a->ops->target = generation_ref(find_generation(all, all->x->to));
	return 0;
}

/* Queues the operations behind the task. Nobody waits for their replies any longer. */
static int
queue_again(struct app *a, const struct generations *all)
{
	struct op **tail = a->ops ? &a->ops->next : &a->ops;

	for (unsigned i = 0; i < all->x->ops_len; i++) {
		const struct inherited_op *from = &all->x->ops[i];
		struct op *op =
		    app_reserve(a, from->it.workers) == 0 ? mem_alloc(sizeof(*op)) : NULL;

		if (!op)
			return -ENOMEM;
		*op = (struct op){.kind = from->it.kind,
		    .workers = from->it.workers,
		    .slot = from->it.slot,
		    .starting = from->it.starting,
		    .automatic = from->it.automatic};
		text_set(op->reason, from->it.reason);
		if (from->target != 0 || op->kind == OP_RELOAD)
			op->target = generation_ref(find_generation(all, from->target));
		app_note_asked(a, op->workers);
		*tail = op;
		tail = &op->next;
	}
	return 0;
}

static void
take_previous(struct app *a, const struct generations *all)
{
	struct generation *g = find_generation(all, all->x->previous);

	if (g != a->generation && g->ports == a->generation->ports)
		a->previous = generation_ref(g);
}

int
inherit_app(struct app *a, const struct core_target *t)
{
	const struct inherited_app *x = t->inherited;
	struct generations all;
	int r;

	a->generation = generation_new(t, x->generation);
	if (!a->generation)
		return -ENOMEM;
	a->generation->epollsets = x->epollsets;
	a->generation->told_uncounted = x->told_uncounted;
	a->generation->released = x->released;
	take_counters(a, x);
	a->output_number = x->generation;
	r = make_generations(a, x, &all);
	if (r == 0)
		r = take_parts(a, t, &all);
	if (r == 0)
		r = begin_again(a, &all);
	if (r == 0)
		r = queue_again(a, &all);
	if (r == 0)
		take_previous(a, &all);
	release_generations(a->core, &all);
	if (x->last_worker > a->core->last_worker)
		a->core->last_worker = x->last_worker;
	steer_touch(a);
	return r;
}

const char *
inherited_try(const struct core_target *targets, size_t len, uint64_t now_us)
{
	const struct event ev = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = targets, .len = len}};
	struct core *c = core_new(1);
	struct action_list actions = {0};
	const char *bad = "out of memory";

	if (c && core_step(c, now_us, &ev, &actions) == 0)
		bad = core_check(c);
	core_free(c);
	action_list_done(&actions);
	return bad;
}
