/*
 * reclaim: see the header. One timer serves all workers that were sent a connection and have not
 * answered since. It runs only while there are any.
 */
#include "broodd/dispatch/reclaim.h"

#include <utlist.h>

#include "broodd/balance/balance.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/channel.h"
#include "broodd/worker/process.h"
#include "lib/linux/borrow.h"

#define LOOKS_MAX 8 /* each look in vain doubles the wait for the next, up to this number */

struct reclaim {
	struct loop *loop;
	uv_timer_t timer;
	uint64_t armed_us; /* when the timer fires, UINT64_MAX = it does not run */
	struct balance_worker *sent;
	struct reclaim_owner owner;
};

static void on_timer(uv_timer_t *h);

struct reclaim *
reclaim_new(struct loop *l, const struct reclaim_owner *owner)
{
	struct reclaim *r = mem_calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->loop = l;
	r->owner = *owner;
	(void)uv_timer_init(&l->uv, &r->timer); /* cannot fail */
	r->timer.data = r;
	r->armed_us = UINT64_MAX;
	return r;
}

static uint64_t
due_us(const struct reclaim *r, const struct balance_worker *b)
{
	const struct worker *w = core_find_worker(r->loop->core, b->proc->worker);
	const struct unread *u = &b->unread;

	return u->since_us + (w ? (w->generation->conf->stall_after_ms << u->looks) * 1000 : 0);
}

static void
arm(struct reclaim *r, uint64_t at_us)
{
	uint64_t now_us;

	if (at_us >= r->armed_us)
		return;
	r->armed_us = at_us;
	now_us = clock_now_us();
	uv_update_time(&r->loop->uv); /* timers count from the loop's cached time */
	/* Wait for at least one turn of the loop, which reads an answer that has come already. */
	(void)uv_timer_start(
	    &r->timer, on_timer, at_us > now_us ? (at_us - now_us + 999) / 1000 : 1, 0);
}

static void
take_back(struct reclaim *r, struct proc *p)
{
	int end, fds[CHANNEL_RECLAIM_MAX], n;

	if (p->channel_number < 0 ||
	    borrow_fd(p->pid, p->channel_number, p->channel_inode, &end) < 0)
		return; /* the connection stays in the channel until the worker runs again */
	n = channel_reclaim(p->channel, end, fds);
	fd_close(&end);
	for (int i = 0; i < n; i++)
		r->owner.returned(r->owner.arg, p, fds[i]);
}

/* No other worker is free, so the connection may as well stay in the channel of p. Looks again
 * later. */
static void
look_again(struct reclaim *r, struct balance_worker *b, uint64_t now_us)
{
	b->unread.since_us = now_us;
	if (b->unread.looks < LOOKS_MAX)
		b->unread.looks++;
	DL_APPEND2(r->sent, b, unread.prev, unread.next);
}

static void
on_timer(uv_timer_t *h)
{
	struct reclaim *r = h->data;
	uint64_t now_us = clock_now_us();
	struct balance_worker *b, *next;

	r->armed_us = UINT64_MAX;
	DL_FOREACH_SAFE2 (r->sent, b, next, unread.next) {
		struct proc *p = b->proc;

		if (due_us(r, b) > now_us)
			continue;
		reclaim_forget(r, p);
		if (!p->channel || !channel_has_unread(p->channel))
			continue;
		if (r->owner.is_wanted(r->owner.arg, p))
			take_back(r, p);
		else
			look_again(r, b, now_us);
	}
	/* Cheap, because workers that have read their connection are not in the list any more. */
	DL_FOREACH2 (r->sent, b, unread.next)
		arm(r, due_us(r, b));
}

void
reclaim_sent(struct reclaim *r, struct proc *p)
{
	struct balance_worker *b = p->balance;

	reclaim_forget(r, p);
	b->unread.since_us = clock_now_us();
	b->unread.looks = 0;
	b->unread.by = r;
	DL_APPEND2(r->sent, b, unread.prev, unread.next);
	arm(r, due_us(r, b));
}

void
reclaim_forget(struct reclaim *r, struct proc *p)
{
	struct balance_worker *b = p->balance;

	if (b->unread.since_us == 0 || b->unread.by != r)
		return;
	DL_DELETE2(r->sent, b, unread.prev, unread.next);
	b->unread.since_us = 0;
}

void
reclaim_free(struct reclaim *r)
{
	if (r)
		HANDLES_CLOSE(mem_free, r, &r->timer);
}
