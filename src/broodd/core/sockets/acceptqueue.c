/*
 * acceptqueue: see the header. The stall limit says for how long a queue may stand still. It rises while all workers are
 * slow, since the machine or the load is the cause then, and no worker is better than another (R7).
 */
#include "broodd/core/sockets/acceptqueue.h"

#include "lib/util/units.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/sockets/pair.h"
#include "broodd/core/slots/slot.h"
#include "broodd/core/life/stall.h"
#include "broodd/core/sockets/steeringset.h"

#define REDISTRIBUTE_LOOKS \
	16 /* looks at a queue that nobody reads, between two attempts to give it away */
#define NEW_STALL_US 2000 /* a stall that is younger was found at this look */

/* Returns true if no other worker accepts connections. If all look stalled, the machine or the load is the cause, and
 * steering around one worker would only burden the others (R7). */
static bool
is_last_that_takes(const struct worker *w)
{
	const struct app *a = w->app;

	for (unsigned i = 0; i < a->slots_len; i++) {
		const struct worker *other = a->slots[i]->current;

		if (other && other != w && other->state == WORKER_READY &&
		    (worker_home(other) != worker_home(w) || other->seat != w->seat))
			return false;
	}
	return true;
}

/* Returns for how long the queue of a worker may stand still. */
static uint64_t
still_limit_us(const struct worker *w)
{
	uint64_t us = w->generation->conf->stall_after_ms * 1000;

	return us > w->app->still_limit_us ? us : w->app->still_limit_us;
}

static uint64_t
still_us(const struct worker *w)
{
	return w->serving.queue_since_us != 0 ? w->app->core->now_us - w->serving.queue_since_us
	                                      : 0;
}

/* All workers are this slow now, so the stall limit rises, and the stalled ones that are below it recover. A worker
 * that has stood still for longer stays stalled. Otherwise one that hangs would recover each time when all are slow,
 * and the watchdog would never end it. */
static void
allow_more(struct worker *last)
{
	struct app *a = last->app;
	uint64_t most_us = 2 * last->generation->conf->stall_after_ms * 1000;
	uint64_t us = still_limit_us(last), still = still_us(last);

	if (most_us < CORE_ALL_STALLED_MS * 1000)
		most_us = CORE_ALL_STALLED_MS * 1000;
	us = 2 * (us > still ? us : still);
	if (us > most_us)
		us = most_us;
	a->still_limit_us = us;
	a->still_limit_due_us = a->core->now_us + CORE_ALL_STALLED_FORGET_MS * 1000;
	for (unsigned i = 0; i < a->slots_len; i++) {
		struct worker *w = a->slots[i]->current;
		uint64_t since_us = w ? w->serving.queue_since_us : 0;

		if (!w || w->state != WORKER_STALLED || w->serving.missed_ping ||
		    w->serving.blocked_us != 0 || still_us(w) >= us)
			continue;
		stall_recover(w, "all workers appeared stalled, so none is treated as stalled:");
		w->serving.queue_since_us = since_us; /* the queue may still stand still */
	}
}

/* Lowers the limit again, step by step. */
static void
allow_less(struct app *a)
{
	if (a->still_limit_us == 0 || a->core->now_us < a->still_limit_due_us)
		return;
	a->still_limit_us /= 2;
	if (a->still_limit_us < 1000)
		a->still_limit_us = 0;
	a->still_limit_due_us = a->core->now_us + CORE_ALL_STALLED_FORGET_MS * 1000;
}

/* Returns true if clients stay with their slots at present. Some workers may be of a generation for which that is
 * different. */
static bool
is_sticky(const struct app *a)
{
	return a->generation->plan.affinity == AFFINITY_CLIENT;
}

/* Finds out whether the worker is stalled: its queue is not empty, and has not got shorter within the limit. */
static void
look_at_own(struct worker *w, unsigned len)
{
	struct core *c = w->app->core;
	char limit[32], text[ACTION_TEXT_MAX];
	unsigned before = w->serving.queue_len;

	w->serving.queue_len = len;
	if (w->state == WORKER_STALLED)
		return; /* the master gives away what waits there */
	if (len == 0) {
		w->serving.queue_since_us = 0;
		return;
	}
	if (w->serving.queue_since_us == 0 || len < before) {
		w->serving.queue_since_us = c->now_us;
		return;
	}
	if (w->state != WORKER_READY || is_sticky(w->app) || still_us(w) < still_limit_us(w))
		return;
	if (is_last_that_takes(w) && still_us(w) < CORE_STALL_LONG_MS * 1000) {
		allow_more(w);
		return;
	}
	units_format_age_ms(still_us(w) / 1000, limit, sizeof(limit));
	text_format(text, "not accepting connections: %u queued for %s", len, limit);
	stall_mark(w, false, text);
}

/* A connection is stranded (R9): the master makes a worker of the shared epoll set look again. The core does not know
 * which one is idle, so each look asks the next one. Sticky clients belong to the worker of their own slot. */
static void
kick(struct app *a, unsigned slot, unsigned seat, unsigned looks)
{
	unsigned n = a->slots_len, skip = looks % (n ? n : 1);

	for (unsigned i = 0; i < n; i++) {
		unsigned at = (slot + skip + i) % n;
		struct worker *w = a->slots[at]->current;
		struct action *act;

		if (is_sticky(a) && at != slot)
			continue;
		if (!w || w->state != WORKER_READY || !w->has_epollset)
			continue;
		act = action_push_worker(w, ACTION_KICK);
		act->slot = (int)slot;
		act->seat = seat;
		return;
	}
}

static void
redistribute(struct app *a, unsigned slot, unsigned seat)
{
	struct action *act = action_push_app(a, ACTION_REDISTRIBUTE);

	act->slot = (int)slot;
	act->seat = seat;
}

static bool
has_ring(const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w && w->state == WORKER_READY && w->has_epollset)
			return true;
	}
	return false;
}

static bool
somebody_takes(const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i]->current && a->slots[i]->current->state == WORKER_READY)
			return true;
	return false;
}

/* All workers of a socket have the same queue. */
static void
look_at_workers(struct app *a, const struct queue_sample *q)
{
	for (unsigned i = q->slot; i < app_pair_end(a, q->slot); i++) {
		struct worker *w = a->slots[i]->current;

		if (worker_serves(w) && worker_home(w) == q->slot && w->seat == q->seat &&
		    !w->has_epollset && !worker_is_lingering(w))
			look_at_own(w, q->len);
	}
}

/* Lets the slots that use that socket start a worker before their pause is over. */
static void
tell_waiting(struct app *a, const struct queue_sample *q)
{
	for (unsigned i = q->slot; i < app_pair_end(a, q->slot); i++)
		if (slot_home(a->slots[i]) == q->slot)
			slot_on_waiting(a->slots[i], q->seat);
}

/* Returns a worker that may read that seat itself: a slot's, or one that leaves. */
static const struct worker *
reader_of(const struct app *a, const struct queue_sample *q)
{
	const struct worker *w = app_find_reader(a, q->slot, q->seat);

	return w && (worker_serves(w) || w->state == WORKER_DRAINING) ? w : NULL;
}

/* Returns true if new connections go to that seat. After this step they may go elsewhere. */
static bool
is_steered_to(const struct app *a, const struct queue_sample *q)
{
	for (unsigned i = 0; i < a->steer.len; i++)
		if (a->steer.seats[i].slot == q->slot && a->steer.seats[i].seat == q->seat)
			return true;
	return false;
}

/* Returns true if the queue holds only a starting worker's connections to itself, which must not be moved. Call
 * this for every sample, because it keeps track of whether clients have been queued there. */
static bool
track_own_queue(struct slot *s, const struct queue_sample *q)
{
	struct worker *w = s->next && s->next->seat == q->seat ? s->next : s->current;
	bool listens;

	if (!w || w->state != WORKER_STARTING || worker_home(w) != q->slot || w->seat != q->seat ||
	    !steer_keeps_own(w))
		return false;
	listens = w->shown.listens || w->shown.takes || w->listen_call == CALL_ANSWERED;
	w->startup.has_clients =
	    is_steered_to(s->app, q) || (q->len > 0 && (w->startup.has_clients || !listens));
	return !w->startup.has_clients;
}

static void
look_at_seat(struct app *a, const struct queue_sample *q)
{
	if (q->slot < a->slots_len && q->seat < 2) {
		unsigned *looks = &a->slots[q->slot]->queued[q->seat];
		unsigned *len = &a->slots[q->slot]->queue_len[q->seat];

		*looks = q->len > 0 ? *looks + 1 : 0;
		if (q->len < *len)
			a->accepted_us = a->core->now_us;
		/* A request may kill a worker before the master has seen it ready. The program can
		 * start, since it has accepted that request. */
		if (q->len < *len && a->slots[q->slot]->backoff.boot_run > 0)
			a->slots[q->slot]->backoff.failed_run = 0;
		*len = q->len;
	}
	if (a->generation->plan.addressable)
		look_at_workers(a, q);
}

/* Sees to it that somebody takes what waits at that seat. */
static void
help_seat(struct app *a, const struct queue_sample *q)
{
	struct slot *s = q->slot < a->slots_len ? a->slots[q->slot] : NULL;
	const struct worker *reader = s && q->seat < 2 ? reader_of(a, q) : NULL;
	bool is_left =
	    (!reader || reader->state == WORKER_STALLED) && a->generation->plan.addressable;
	/* A parked seat has no slot that could count: it is always the second look. */
	unsigned looks = s && q->seat < 2 ? s->queued[q->seat] : 2;
	bool is_own = s && track_own_queue(s, q) && !reader;

	if (q->len == 0 || looks < 2 || is_own)
		return;
	if ((!reader || reader->has_epollset) && has_ring(a)) {
		kick(a, q->slot, q->seat, looks - 1);
	} else if (is_left && somebody_takes(a) && !is_sticky(a) && !is_steered_to(a, q) &&
	           (looks == 2 || looks % REDISTRIBUTE_LOOKS == 0 ||
	               (reader && reader->serving.stalled_us != 0 &&
	                   a->core->now_us - reader->serving.stalled_us < NEW_STALL_US))) {
		redistribute(a, q->slot, q->seat);
	} else if (s && !reader) {
		/* The connections still wait after an attempt to give them away. */
		tell_waiting(a, q);
	}
}

/* If no worker serves, and connections fill half of a queue, new clients are held off, so that they try again. */
static void
look_at_fullness(struct app *a, const struct queue_sample *items, size_t len)
{
	if (a->held_off || a->steer.mode != STEER_SERVE || steer_admits_early(a))
		return;
	for (unsigned i = 0; i < a->slots_len; i++)
		if (worker_serves(a->slots[i]->current) || a->slots[i]->leaving)
			return;
	for (size_t i = 0; i < len; i++) {
		/* The limit of a UNIX socket is not known. */
		if (items[i].limit == 0 || items[i].len <= items[i].limit / 2)
			continue;
		a->held_off = true;
		steer_touch(a);
		note_app(a, NOTE_HELD_OFF, true,
		    "no worker is ready and %u connections are queued; holding off new clients so "
		    "that they retry",
		    items[i].len);
		return;
	}
}

void
queues_look(struct app *a, const struct queue_sample *items, size_t len)
{
	if (!a->generation)
		return;
	allow_less(a);
	/* First all workers, since one may be forgiven for the sake of others. */
	for (size_t i = 0; i < len; i++)
		look_at_seat(a, &items[i]);
	for (size_t i = 0; i < len; i++)
		help_seat(a, &items[i]);
	look_at_fullness(a, items, len);
}
