/*
 * dispatch: see the header.
 *
 * Workers that asked for a connection wait in one line. The first in the line gets the next
 * connection, which makes the round robin. The master watches a socket of an app only while a
 * worker waits for connections from there.
 *
 * The master closes its copy of a connection as soon as it is sent, because a worker's close()
 * would not end the connection while a copy is open. If a connection could not be sent, the next
 * worker gets it. The same happens if a worker has not read it within stall_after (reclaim.h): that
 * worker keeps its place in the line, and gets nothing until it reads its channel again.
 */
#include "broodd/dispatch/dispatch.h"

#include <errno.h>
#include <string.h>
#include <utlist.h>

#include "broodd/balance/balance.h"
#include "broodd/dispatch/doors.h"
#include "broodd/dispatch/reclaim.h"
#include "broodd/dispatch/unassigned.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "lib/proto/fields.h"
#include "broodd/launch/launch.h"
#include "broodd/launch/prepared.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/compat/node.h"
#include "broodd/worker/channel.h"
#include "broodd/worker/process.h"

#define ASLEEP_MS     16 /* first pause before a look at workers that do not read; it doubles */
#define ASLEEP_MAX_MS 1024

struct dispatch {
	struct loop *loop;
	struct balance_worker *waiting; /* workers that wait for a connection, the longest first */
	struct unassigned *unassigned; /* accepted connections that no worker has taken yet */
	struct doors *doors;
	struct reclaim *reclaim;
	struct node_giver giver; /* hears what Node workers did with their connections */
	uv_timer_t again; /* looks again at workers whose channel was full or that did not read */
	uint64_t asleep_ms; /* next pause of that timer */
	bool has_takers; /* some worker has asked for a connection */
};

static void on_again(uv_timer_t *h);

/* --- choosing a worker ---------------------------------------------------------------------- */

/* Returns the name by which workers of la know the listener, or NULL if they do not serve it. */
static const char *
name_of(const struct launch *la, const struct listener *ls)
{
	for (size_t i = 0; i < la->listeners_len; i++)
		if (la->listeners[i] == ls)
			return la->listen[i]->name;
	return NULL;
}

/* Returns true if the worker may get connections. If it asked before it was ready, it has to wait
 * until then. In its drain_delay it still gets connections. */
static bool
may_have_more(const struct worker *w)
{
	return w->state == WORKER_READY || (w->state == WORKER_DRAINING && w->step == LEAVE_DELAY);
}

static bool
refuses(const struct proc *p)
{
	return p->node && node_refuses(p->node);
}

/* Returns the worker that gets the next connection from ls, and the name by which it knows the
 * listener, or NULL if there is none. */
static struct proc *
next_for(
    const struct dispatch *d, const char *app, const struct listener *ls, const char **ret_name)
{
	const struct balance_worker *b;

	DL_FOREACH2 (d->waiting, b, taker.next) {
		struct proc *p = b->proc;
		const struct worker *w;

		if (strcmp(p->app, app) != 0)
			continue;
		w = core_find_worker(d->loop->core, p->worker);
		if (!w || !p->channel || b->taker.deaf || b->taker.asleep || refuses(p) ||
		    !may_have_more(w))
			continue;
		*ret_name = name_of(w->generation->launch, ls);
		if (*ret_name && (!p->node || node_serves(p->node, ls)))
			return p;
	}
	return NULL;
}

static void
join_line(struct dispatch *d, struct proc *p)
{
	p->balance->taker.waits = p->balance->takes = d->has_takers = true;
	DL_APPEND2(d->waiting, p->balance, taker.prev, taker.next);
}

static void
leave_line(struct dispatch *d, struct proc *p)
{
	DL_DELETE2(d->waiting, p->balance, taker.prev, taker.next);
	p->balance->taker = (struct taker){0};
}

/* --- connections ---------------------------------------------------------------------------- */

static void
try_again_in(struct dispatch *d, uint64_t ms)
{
	if (uv_is_active((uv_handle_t *)&d->again))
		return;
	uv_update_time(&d->loop->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(&d->again, on_again, ms, 0); /* cannot fail with a callback */
}

/* Sends the connection to the first worker in the line that can be reached. Returns false if none
 * can. */
static bool
send_to_next(void *arg, const char *app, const struct listener *ls, int fd)
{
	struct dispatch *d = arg;
	struct proc *p;
	const char *name;

	while ((p = next_for(d, app, ls, &name))) {
		int r = p->node ? node_give(p->node, ls, fd, &d->giver)
		                : channel_send_connection(p->channel, name, fd);

		if (r == 0 || r == -ENOTCONN)
			leave_line(d, p);
		if (r == 0) {
			p->balance->last_from = ls;
			reclaim_sent(d->reclaim, p);
			return true;
		}
		if (r == -ENOTCONN)
			continue;
		p->balance->taker.deaf = true;
		try_again_in(d, ASLEEP_MS);
	}
	return false;
}

/* Sends fd to the next worker, or keeps it until one asks. The caller must not use fd
 * afterwards. */
static void
hand_over(void *arg, const char *app, const struct listener *ls, int fd)
{
	struct dispatch *d = arg;

	if (send_to_next(d, app, ls, fd))
		fd_close(&fd);
	else
		unassigned_add(&d->unassigned, app, ls, fd);
}

/* Hands out connections that are accepted already before it accepts more. */
static void
settle(struct dispatch *d)
{
	unassigned_sift(&d->unassigned, send_to_next, d);
	doors_settle(d->doors);
}

/* --- workers that do not read --------------------------------------------------------------- */

/* Returns true if the worker still does not read. The master sent it a ping when it took a
 * connection back. Once the ping is read, the worker has read all that was sent before. */
static bool
is_asleep(const struct balance_worker *b)
{
	const struct channel *c = b->proc->channel;

	return b->taker.asleep && c && channel_has_unread(c);
}

static void
on_again(uv_timer_t *h)
{
	struct dispatch *d = h->data;
	bool asleep = false;
	struct balance_worker *b;

	DL_FOREACH2 (d->waiting, b, taker.next) {
		b->taker.deaf = false;
		b->taker.asleep = is_asleep(b);
		asleep = asleep || b->taker.asleep || refuses(b->proc);
	}
	if (!asleep) {
		d->asleep_ms = ASLEEP_MS;
	} else {
		try_again_in(d, d->asleep_ms);
		d->asleep_ms *= d->asleep_ms < ASLEEP_MAX_MS ? 2 : 1;
	}
	settle(d);
}

static bool
has_other(void *arg, const struct proc *p)
{
	const char *name;

	return next_for(arg, p->app, p->balance->last_from, &name) != NULL;
}

/* The master has taken fd back, which p did not read. The next worker gets it. p keeps the first
 * place in the line, unless it leaves. */
static void
on_returned(void *arg, struct proc *p, int fd)
{
	struct dispatch *d = arg;
	const struct worker *w = core_find_worker(d->loop->core, p->worker);
	struct balance_worker *b = p->balance;

	if (w && may_have_more(w)) {
		if (!b->taker.waits)
			DL_PREPEND2(d->waiting, b, taker.prev, taker.next);
		b->taker.waits = b->taker.asleep = true;
		try_again_in(d, ASLEEP_MS);
	}
	hand_over(d, p->app, b->last_from, fd);
	settle(d);
}

/* --- Node workers --------------------------------------------------------------------------- */

/* Node workers do not ask for connections. When a worker has accepted one, it waits in the line for
 * the next. */
static void
on_taken(void *arg, struct proc *p)
{
	const struct dispatch *d = arg;

	(void)dispatch_take(d->loop, p);
}

/* The worker refused the connection, so it gets none for a while (node_refuses()). */
static void
on_back(void *arg, struct proc *p, const struct listener *ls, int fd, bool gone)
{
	struct dispatch *d = arg;

	reclaim_forget(d->reclaim, p);
	if (!gone && !p->balance->taker.waits) {
		join_line(d, p);
		try_again_in(d, ASLEEP_MS);
	}
	hand_over(d, p->app, ls, fd);
	settle(d);
}

/* --- init and done -------------------------------------------------------------------------- */

/* Makes a door for each listener that the worker of p serves. */
static void
make_doors(struct dispatch *d, const struct proc *p)
{
	const struct worker *w = core_find_worker(d->loop->core, p->worker);
	const struct launch *la = w ? w->generation->launch : NULL;

	for (size_t i = 0; la && i < la->listeners_len; i++)
		if (la->listeners[i]->kind != LISTEN_UDP)
			doors_need(d->doors, p->app, la->listeners[i]);
}

static void
on_lack_over(void *arg)
{
	const struct dispatch *d = arg;
	const struct balance_worker *b;

	DL_FOREACH2 (d->waiting, b, taker.next)
		make_doors(arg, b->proc);
}

/* Returns true if a worker waits for connections from ls. *ret_nonblocking says whether the
 * connection must be non-blocking; unless that is configured it is blocking, as programs expect
 * after accept(2). */
static bool
is_wanted(void *arg, const char *app, const struct listener *ls, bool *ret_nonblocking)
{
	const struct dispatch *d = arg;
	const char *name;
	const struct proc *p = next_for(d, app, ls, &name);
	const struct worker *w = p ? core_find_worker(d->loop->core, p->worker) : NULL;

	if (w)
		*ret_nonblocking = w->generation->plan.nonblocking;
	return w != NULL;
}

static void
dispatch_done(struct loop *l)
{
	struct dispatch *d = l->balance->dispatch;

	if (!d)
		return;
	l->balance->dispatch = NULL;
	unassigned_free(&d->unassigned);
	doors_free(d->doors);
	reclaim_free(d->reclaim);
	HANDLES_CLOSE(mem_free, d, &d->again);
}

static int
dispatch_init(struct loop *l, struct err *e)
{
	struct dispatch *d = mem_calloc(1, sizeof(*d));
	const struct doors_owner of_doors = {is_wanted, hand_over, on_lack_over, d};
	const struct reclaim_owner of_reclaim = {has_other, on_returned, d};

	if (!d)
		return err_set(e, -ENOMEM, "out of memory");
	d->loop = l;
	d->asleep_ms = ASLEEP_MS;
	d->giver = (struct node_giver){on_taken, on_back, d};
	(void)uv_timer_init(&l->uv, &d->again); /* cannot fail */
	d->again.data = d;
	l->balance->dispatch = d;
	d->doors = doors_new(l, &of_doors);
	d->reclaim = reclaim_new(l, &of_reclaim);
	if (d->doors && d->reclaim)
		return 0;
	dispatch_done(l);
	return err_set(e, -ENOMEM, "out of memory");
}

/* --- calls from other files ----------------------------------------------------------------- */

bool
dispatch_take(struct loop *l, struct proc *p)
{
	const struct worker *w = core_find_worker(l->core, p->worker);
	struct dispatch *d = l->balance->dispatch;

	if (!d || !w || w->generation->plan.topology != TOPOLOGY_DISPATCHED)
		return false;
	if (p->balance->taker.waits) {
		make_doors(d, p); /* a Node worker may listen at a further address */
		dispatch_awake(l, p);
		settle(d);
		return false;
	}
	reclaim_forget(d->reclaim, p);
	join_line(d, p);
	make_doors(d, p);
	settle(d);
	if (p->balance->taker.waits) {
		doors_look(d->doors, p->app);
		doors_settle(d->doors);
	}
	return true;
}

void
dispatch_asleep(struct proc *p)
{
	p->balance->taker.asleep = true;
}

void
dispatch_awake(struct loop *l, struct proc *p)
{
	if (!p->balance->taker.asleep)
		return;
	p->balance->taker.asleep = false;
	settle(l->balance->dispatch);
}

void
dispatch_leaves(struct loop *l, worker_id worker)
{
	struct proc *p = procs_find(l, worker);

	if (!l->balance->dispatch || !p || !p->balance->taker.waits)
		return;
	leave_line(l->balance->dispatch, p);
	settle(l->balance->dispatch);
}

static void
dispatch_forget(struct loop *l, struct proc *p)
{
	if (!l->balance->dispatch)
		return;
	reclaim_forget(l->balance->dispatch->reclaim, p);
	dispatch_leaves(l, p->worker);
}

static bool
is_nobodys(void *arg, const char *app, const struct listener *ls, int fd)
{
	(void)fd;
	return !launches_serve(arg, app, ls);
}

void
dispatch_settle(struct loop *l)
{
	struct dispatch *d = l->balance->dispatch;

	if (!d)
		return;
	doors_sort_out(d->doors, launches_serve);
	unassigned_sift(&d->unassigned, is_nobodys, l);
	settle(d);
}

static void
dispatch_before_action(struct loop *l, const struct action *a)
{
	if (a->kind == ACTION_DRAIN)
		dispatch_leaves(l, a->worker);
}

static void
dispatch_after_action(struct loop *l, const struct action *a)
{
	if (a->kind == ACTION_TRANSITION || a->kind == ACTION_FORGET)
		dispatch_settle(l);
}

const struct rescue_method dispatch_rescue = {
    .init = dispatch_init,
    .done = dispatch_done,
    .before_action = dispatch_before_action,
    .after_action = dispatch_after_action,
    .forget = dispatch_forget,
};

/* --- another master ------------------------------------------------------------------------- */

static void
save_connection(void *arg, const char *app, const struct listener *ls, int fd)
{
	(void)json_array_append_new(arg,
	    json_pack("{s:s, s:o, s:i}", "app", app, "listener", fields_text(ls->key), "fd", fd));
}

json_t *
dispatch_save_takers(struct loop *l)
{
	const struct dispatch *d = l->balance->dispatch;
	const struct worker *w = d && d->has_takers ? l->core->workers : NULL;
	json_t *waiting = json_array();

	for (; w; w = w->by_id.next) {
		const struct proc *p = procs_find(l, w->id);

		if (p && p->balance->takes && may_have_more(w))
			(void)json_array_append_new(waiting, json_integer(w->id));
	}
	return json_pack("{s:o}", "waiting", waiting);
}

json_t *
dispatch_save(const struct loop *l)
{
	const struct dispatch *d = l->balance->dispatch;
	json_t *waiting = json_array(), *unassigned = json_array();
	const struct balance_worker *b;

	DL_FOREACH2 (d->waiting, b, taker.next)
		(void)json_array_append_new(waiting, json_integer(b->proc->worker));
	unassigned_walk(d->unassigned, save_connection, unassigned);
	return json_pack("{s:o, s:o}", "waiting", waiting, "unassigned", unassigned);
}

void
dispatch_load(struct loop *l, const json_t *o)
{
	struct dispatch *d = l->balance->dispatch;
	const json_t *item;
	size_t i;

	json_array_foreach(json_object_get(o, "waiting"), i, item)
	{
		struct proc *p = procs_find(l, (worker_id)json_integer_value(item));

		if (p && !p->balance->taker.waits) {
			join_line(d, p);
			make_doors(d, p);
		}
	}
	json_array_foreach(json_object_get(o, "unassigned"), i, item)
	{
		const char *app = json_string_value(json_object_get(item, "app"));
		const char *key = json_string_value(json_object_get(item, "listener"));
		const struct listener *ls =
		    key ? listener_find(&l->launches->listeners, key) : NULL;
		int fd = (int)json_integer_value(json_object_get(item, "fd"));

		if (app && ls)
			hand_over(d, app, ls, fd);
		else
			fd_close(&fd);
	}
	settle(d);
}
