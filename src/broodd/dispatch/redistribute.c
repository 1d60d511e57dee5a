/*
 * redistribute: see the header.
 *
 * Each worker gets one connection, and the next when it has taken that one. If all workers are
 * busy, the other connections stay in the kernel's accept queue, from which their own worker may
 * still accept them. If a worker does not read its connection within stall_after, the master takes
 * it back out of the channel.
 */
#include "broodd/dispatch/redistribute.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <utlist.h>
#include <uv.h>

#include "broodd/balance/balance.h"
#include "broodd/balance/queues.h"
#include "broodd/dispatch/reclaim.h"
#include "broodd/dispatch/unassigned.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/pace.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/sockets/pair.h"
#include "broodd/launch/prepared.h"
#include "broodd/listener/listener.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/compat/node.h"
#include "broodd/worker/channel.h"
#include "broodd/worker/process.h"

#define ACCEPTS_A_TURN 64
#define AGAIN_MS       16 /* first pause before a refused connection is offered again; it doubles */
#define AGAIN_MAX_MS   1024

/* A seat whose queue is being emptied. */
struct source {
	char app[49];
	const struct listener *listener; /* valid while a launch of the app has it */
	unsigned slot, seat;
	struct source *next;
};

struct redistribution {
	struct loop *loop;
	struct node_giver giver;
	struct reclaim *reclaim;
	struct source *sources;
	struct unassigned *unassigned; /* accepted connections that no worker has taken yet */
	uv_timer_t again;
	uint64_t again_ms; /* next pause of that timer */
	worker_id last; /* got the last connection; the search for the next begins behind it */
};

static void on_again(uv_timer_t *h);

/* --- choosing a worker ---------------------------------------------------------------------- */

/* Returns true if the worker reads its channel. A worker that did not is awake again when it has
 * read the ping that the master sent. */
static bool
is_awake(const struct proc *p)
{
	struct taker *t = &p->balance->taker;

	if (t->asleep)
		t->asleep = p->channel && channel_has_unread(p->channel);
	return !t->asleep;
}

static struct proc *
candidate(const struct redistribution *r, const struct slot *s, const struct listener *ls,
    enum pace least)
{
	const struct worker *w = s->current;
	struct proc *p = pace_of(w) >= least ? procs_find(r->loop, w->id) : NULL;

	return p && p->node && node_serves(p->node, ls) ? p : NULL;
}

/* Returns a worker that has taken all connections that it was given. If there are several, they
 * take turns. */
static struct proc *
pick(const struct redistribution *r, const char *app, const struct listener *ls)
{
	const struct app *a = core_find_app(r->loop->core, app);
	enum pace least = a && pace_best(a) == PACE_FREE ? PACE_FREE : PACE_BUSY;
	unsigned at = 0;

	for (unsigned i = 0; a && i < a->slots_len; i++)
		if (a->slots[i]->current && a->slots[i]->current->id == r->last)
			at = i + 1;
	for (unsigned i = 0; a && i < a->slots_len; i++) {
		struct proc *p = candidate(r, a->slots[(at + i) % a->slots_len], ls, least);

		if (p && node_untaken(p->node) == 0 && !node_refuses(p->node) && is_awake(p))
			return p;
	}
	return NULL;
}

/* Returns true if a worker of the app would take connections for that listener, now or once it has
 * taken those it was given. */
static bool
redistribute_is_possible(struct loop *l, const char *app, const struct listener *ls)
{
	const struct app *a = core_find_app(l->core, app);

	for (unsigned i = 0; a && l->balance->redistribution && i < a->slots_len; i++)
		if (candidate(l->balance->redistribution, a->slots[i], ls, PACE_BUSY))
			return true;
	return false;
}

/* --- giving --------------------------------------------------------------------------------- */

static bool
give(struct redistribution *r, const char *app, const struct listener *ls, int fd)
{
	struct proc *p = pick(r, app, ls);

	if (!p || node_give(p->node, ls, fd, &r->giver) < 0)
		return false;
	r->last = p->worker;
	r->again_ms = AGAIN_MS;
	p->balance->last_from = ls;
	reclaim_sent(r->reclaim, p);
	return true;
}

static void
try_again(struct redistribution *r)
{
	uv_update_time(&r->loop->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(&r->again, on_again, r->again_ms, 0); /* cannot fail with a callback */
	r->again_ms *= r->again_ms < AGAIN_MAX_MS ? 2 : 1;
}

static void
keep(struct redistribution *r, const char *app, const struct listener *ls, int fd)
{
	unassigned_add(&r->unassigned, app, ls, fd);
	if (!uv_is_active((uv_handle_t *)&r->again))
		try_again(r);
}

/* Returns true if a worker may ever take connections of that listener. */
static bool
is_served(const struct loop *l, const char *app, const struct listener *ls)
{
	const struct app *a = core_find_app(l->core, app);

	return a && (a->wanted == APP_RUN || a->alive > 0) && launches_serve(l, app, ls);
}

static bool
is_given_or_nobodys(void *arg, const char *app, const struct listener *ls, int fd)
{
	struct redistribution *r = arg;

	return !is_served(r->loop, app, ls) || give(r, app, ls, fd);
}

static void
settle_unassigned(struct redistribution *r)
{
	unassigned_sift(&r->unassigned, is_given_or_nobodys, r);
}

static void
on_again(uv_timer_t *h)
{
	struct redistribution *r = h->data;

	settle_unassigned(r);
	if (r->unassigned)
		try_again(r);
}

/* --- accepting from a queue ----------------------------------------------------------------- */

/* Moves one connection. Returns false if none is left, or no worker is free. */
static bool
move_one(struct redistribution *r, struct source *s, bool *ret_empty)
{
	int fd;

	if (!pick(r, s->app, s->listener))
		return false;
	do {
		fd = accept4(listener_fd(s->listener, s->slot, s->seat), NULL, NULL,
		    SOCK_CLOEXEC | SOCK_NONBLOCK);
	} while (fd < 0 && (errno == EINTR || errno == ECONNABORTED));
	if (fd < 0) {
		*ret_empty = true; /* or the master lacks descriptors: then the core asks again */
		return false;
	}
	if (give(r, s->app, s->listener, fd))
		fd_close(&fd);
	else
		keep(r, s->app, s->listener, fd);
	return true;
}

static unsigned
move_all(struct redistribution *r, struct source *s, bool *ret_empty)
{
	unsigned n = 0;

	while (n < ACCEPTS_A_TURN && move_one(r, s, ret_empty))
		n++;
	return n;
}

static void
drop_source(struct redistribution *r, struct source *s)
{
	LL_DELETE(r->sources, s);
	mem_free(s);
}

/* The core decides anew for each move which busy worker's turn it is. */
static bool
has_busy_reader(const struct redistribution *r, const struct source *s)
{
	const struct app *a = core_find_app(r->loop->core, s->app);

	return pace_of(app_find_reader(a, s->slot, s->seat)) != PACE_HUNG;
}

/* A worker has taken its connection, so go on with the next ones. */
static void
go_on(struct redistribution *r)
{
	struct source *s, *next;

	settle_unassigned(r);
	LL_FOREACH_SAFE (r->sources, s, next) {
		bool empty = !is_served(r->loop, s->app, s->listener) ||
		             s->slot >= listener_slots(s->listener) || has_busy_reader(r, s);
		unsigned n = empty || r->unassigned ? 0 : move_all(r, s, &empty);

		if (n > 0)
			queues_redistributed(r->loop, s->app, s->slot, s->seat, n);
		if (empty)
			drop_source(r, s);
	}
}

static struct source *
find_source(const struct redistribution *r, const char *app, const struct listener *ls, unsigned slot,
    unsigned seat)
{
	struct source *s;

	LL_FOREACH (r->sources, s)
		if (s->listener == ls && s->slot == slot && s->seat == seat &&
		    strcmp(s->app, app) == 0)
			return s;
	return NULL;
}

/* Gives the connections that wait at that seat to other workers, now and as these take them, until
 * the queue is empty. Returns how many went at once. The later ones are reported to
 * queues_redistributed(). */
static unsigned
redistribute_seat(
    struct loop *l, const char *app, const struct listener *ls, unsigned slot, unsigned seat)
{
	struct redistribution *r = l->balance->redistribution;
	struct source *s = find_source(r, app, ls, slot, seat);
	bool empty = false;
	unsigned n;

	if (!s) {
		s = mem_calloc(1, sizeof(*s));
		if (!s)
			return 0; /* the core asks again */
		snprintf(s->app, sizeof(s->app), "%s", app);
		s->listener = ls;
		s->slot = slot;
		s->seat = seat;
		LL_APPEND(r->sources, s);
	}
	n = move_all(r, s, &empty);
	if (empty)
		drop_source(r, s);
	return n;
}

static enum requeue_result
redistribute_requeue(struct loop *l, const struct action *a, struct listener *ls, unsigned *moved)
{
	unsigned n;

	if (!redistribute_is_possible(l, a->app, ls))
		return REQUEUE_UNAVAILABLE;
	n = redistribute_seat(l, a->app, ls, (unsigned)a->slot, a->seat);
	*moved += n;
	return n > 0 ? REQUEUE_ATTEMPTED : REQUEUE_SKIPPED;
}

/* --- the worker's reply --------------------------------------------------------------------- */

static void
on_taken(void *arg, struct proc *p)
{
	struct redistribution *r = arg;

	reclaim_forget(r->reclaim, p);
	go_on(r);
}

static void
on_back(void *arg, struct proc *p, const struct listener *ls, int fd, bool gone)
{
	struct redistribution *r = arg;

	(void)gone; /* node_serves() or node_refuses() excludes the worker */
	reclaim_forget(r->reclaim, p);
	if (give(r, p->app, ls, fd))
		fd_close(&fd);
	else
		keep(r, p->app, ls, fd);
}

static bool
has_other(void *arg, const struct proc *p)
{
	return pick(arg, p->app, p->balance->last_from) != NULL; /* not p, which has an untaken one */
}

static void
on_returned(void *arg, struct proc *p, int fd)
{
	on_back(arg, p, p->balance->last_from, fd, false);
}

/* --- init and done -------------------------------------------------------------------------- */

static void
redistribute_done(struct loop *l)
{
	struct redistribution *r = l->balance->redistribution;

	if (!r)
		return;
	l->balance->redistribution = NULL;
	unassigned_free(&r->unassigned);
	while (r->sources)
		drop_source(r, r->sources);
	reclaim_free(r->reclaim);
	HANDLES_CLOSE(mem_free, r, &r->again);
}

static int
redistribute_init(struct loop *l, struct err *e)
{
	struct redistribution *r = mem_calloc(1, sizeof(*r));
	const struct reclaim_owner of_reclaim = {has_other, on_returned, r};

	if (!r)
		return err_set(e, -ENOMEM, "out of memory");
	r->loop = l;
	r->again_ms = AGAIN_MS;
	r->giver = (struct node_giver){on_taken, on_back, r};
	(void)uv_timer_init(&l->uv, &r->again); /* cannot fail */
	r->again.data = r;
	l->balance->redistribution = r;
	r->reclaim = reclaim_new(l, &of_reclaim);
	if (r->reclaim)
		return 0;
	redistribute_done(l);
	return err_set(e, -ENOMEM, "out of memory");
}

const struct rescue_method redistribute_rescue = {
    .init = redistribute_init,
    .done = redistribute_done,
    .requeue = redistribute_requeue,
};
