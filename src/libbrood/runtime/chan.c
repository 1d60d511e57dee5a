/*
 * chan: channels between tasks, callbacks and threads, as brood.h has them.
 *
 * brood_select() takes the locks of its channels in the order of their addresses and tries each case.
 * If none can be done, it puts a link for each case into the list of the case's channel, lets the locks
 * go and waits. A caller from the other side takes the first link of the list, does its case and ends its
 * wait.
 *
 * Links of one wait are in several lists, so two threads can find them at the same time. The lock of
 * the wait decides: the first one sets done. It is taken after the lock of a channel, and nothing is
 * taken after it. A task waits under the lock of what other threads post to its loop, because its
 * thread is told by the same means; a thread without a loop waits under a lock of its own. After the
 * lock of the wait is free, the other side touches neither wait nor links: they are on the stack of
 * the one who waits. A wait with one link needs no lock of its own if a task of the same loop ends it.
 *
 * A timer channel has no timer of its own. A receive compares its due time with the clock, and a wait
 * for it times out then and tries again. So it belongs to no loop, and costs nothing while nobody waits.
 */
#include "runtime/chan.h"

#include <errno.h>
#include <limits.h>
#include <stdckdint.h>
#include <stdint.h>
#include <utlist.h>

#include "lib/util/mem.h"
#include "runtime/deadlock.h"
#include "runtime/task.h"

#define FEW            8 /* links on the stack */
#define CALLS_PER_TURN 256 /* of all tasks of a loop; then they wait for the loop's next turn */
#define MS_MAX         (INT64_MAX / 2000000)

struct link {
	struct brood_case *c;
	struct chan_wait *wait;
	bool is_queued; /* changed under both locks, so either is enough to read it */
	struct link *prev, *next;
};

struct chan_wait {
	struct brood_task *task; /* NULL: a thread without a loop waits */
	uv_thread_t thread; /* of a task on an ordinary loop */
	struct link *links; /* by the addresses of their channels */
	size_t n_links;
	uv_mutex_t *lock;
	struct link *done; /* under the lock: the link that has ended the wait */
	uv_cond_t *is_done; /* of a thread */
	bool is_sleeper; /* counted by deadlock_count_sleepers() */
};

struct brood_chan {
	uv_mutex_t lock;
	bool is_closed;
	bool is_timer; /* never changes, so it is read without the lock */
	int counter; /* of chan_add_to_counter() */
	uint64_t due_ns; /* of a timer channel, by uv_hrtime(); 0: it is none */
	uint64_t period_ns; /* 0: it fires once */
	struct link *waiting[2]; /* by enum brood_op, in the order in which they came */
	size_t size, first, n;
	void *values[];
};

/* libuv's wrappers would add two calls to the fastest path. */
static void
lock_channel(struct brood_chan *ch)
{
	(void)pthread_mutex_lock(&ch->lock);
}

static void
unlock_channel(struct brood_chan *ch)
{
	(void)pthread_mutex_unlock(&ch->lock);
}

/* --- one channel, under its lock ------------------------------------------------------------- */

static bool
is_here(const struct chan_wait *w)
{
	uv_thread_t here;

	if (w->task == NULL)
		return false;
	if (w->task->loop->sched != NULL)
		return w->task->loop->sched == sched_locked();
	here = uv_thread_self();
	return uv_thread_equal(&w->thread, &here) != 0;
}

static void
wake(struct chan_wait *w, bool is_local)
{
	if (w->is_sleeper)
		deadlock_count_sleepers(-1);
	if (w->task == NULL)
		uv_cond_signal(w->is_done);
	else if (is_local)
		task_wake(w->task, 0);
	else
		task_wake_outside(w->task);
}

static void
take_link(struct link *l)
{
	DL_DELETE(l->c->chan->waiting[l->c->op], l);
	l->is_queued = false;
}

/* Ends the first wait for op, with result. A receiver gets *value, a sender's value goes there.
 * False: nobody waits. */
static bool
meet(struct brood_chan *ch, enum brood_op op, void **value, int result)
{
	struct link *l;
	bool is_first = false;

	while (!is_first && (l = ch->waiting[op]) != NULL) {
		struct chan_wait *w = l->wait;
		bool is_local = is_here(w);
		uv_mutex_t *lock = is_local && w->n_links == 1 ? NULL : w->lock;

		if (lock != NULL)
			uv_mutex_lock(lock);
		take_link(l);
		is_first = w->done == NULL;
		if (is_first) {
			if (op == BROOD_RECV)
				l->c->value = *value;
			else
				*value = l->c->value;
			l->c->result = result;
			w->done = l;
			wake(w, is_local);
		}
		if (lock != NULL)
			uv_mutex_unlock(lock);
	}
	return is_first;
}

static void
put(struct brood_chan *ch, void *value)
{
	ch->values[(ch->first + ch->n++) % ch->size] = value;
}

static void *
take(struct brood_chan *ch)
{
	void *value = ch->values[ch->first];

	ch->first = (ch->first + 1) % ch->size;
	ch->n--;
	return value;
}

static void
close_locked(struct brood_chan *ch)
{
	void *value;

	ch->is_closed = true;
	while (meet(ch, BROOD_SEND, &value, -EPIPE))
		;
	value = NULL;
	while (meet(ch, BROOD_RECV, &value, -EPIPE))
		;
}

/* Receives the number of periods that have elapsed. False: the timer is not due. */
static bool
try_timer(struct brood_chan *ch, struct brood_case *c)
{
	uint64_t now_ns = uv_hrtime(), periods = 1;

	if (now_ns < ch->due_ns)
		return false;
	if (ch->period_ns > 0)
		periods += (now_ns - ch->due_ns) / ch->period_ns;
	else
		close_locked(ch);
	ch->due_ns += periods * ch->period_ns;
	c->value = (void *)(uintptr_t)periods;
	return true;
}

/* try_send() and try_recv() return false when the case would have to wait. */
static bool
try_send(struct brood_chan *ch, struct brood_case *c)
{
	c->result = ch->is_closed || ch->is_timer ? -EPIPE : 0;
	if (c->result < 0 || meet(ch, BROOD_RECV, &c->value, 0))
		return true;
	if (ch->n == ch->size)
		return false;
	put(ch, c->value);
	return true;
}

static bool
try_recv(struct brood_chan *ch, struct brood_case *c)
{
	void *next;

	c->result = 0;
	if (ch->n > 0) {
		c->value = take(ch);
		/* There is room for a sender that waits. */
		if (meet(ch, BROOD_SEND, &next, 0))
			put(ch, next);
		return true;
	}
	if (meet(ch, BROOD_SEND, &c->value, 0))
		return true;
	if (!ch->is_closed)
		return ch->is_timer && try_timer(ch, c);
	c->value = NULL;
	c->result = -EPIPE;
	return true;
}

static bool
try_case(struct brood_case *c)
{
	return c->op == BROOD_SEND ? try_send(c->chan, c) : try_recv(c->chan, c);
}

/* --- several channels ------------------------------------------------------------------------ */

/* Fills in the links, sorted by channel. Cases without a channel have none. */
static void
sort_links(struct chan_wait *w, struct brood_case *cases, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		uintptr_t address = (uintptr_t)cases[i].chan;
		size_t at = w->n_links;

		if (address == 0)
			continue;
		for (; at > 0 && (uintptr_t)w->links[at - 1].c->chan > address; at--)
			w->links[at] = w->links[at - 1];
		w->links[at] = (struct link){.c = &cases[i], .wait = w};
		w->n_links++;
	}
}

static bool
is_same_as_before(const struct chan_wait *w, size_t i)
{
	return i > 0 && w->links[i].c->chan == w->links[i - 1].c->chan;
}

static void
lock_all(struct chan_wait *w)
{
	for (size_t i = 0; i < w->n_links; i++)
		if (!is_same_as_before(w, i))
			lock_channel(w->links[i].c->chan);
}

static void
unlock_all(struct chan_wait *w)
{
	for (size_t i = 0; i < w->n_links; i++)
		if (!is_same_as_before(w, i))
			unlock_channel(w->links[i].c->chan);
}

/* Not inlined, because the caller may resume on a thread whose seed is elsewhere. */
static __attribute__((noinline)) size_t
random_below(size_t n)
{
	static thread_local uint64_t seed;

	seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return (size_t)(seed >> 33) % n;
}

/* Begins with a random case, so that a busy channel keeps none of the others waiting. */
static int
try_all(struct brood_case *cases, size_t n)
{
	size_t at = n > 1 ? random_below(n) : 0;

	for (size_t i = 0; i < n; i++, at = at + 1 < n ? at + 1 : 0)
		if (cases[at].chan != NULL && try_case(&cases[at]))
			return (int)at;
	return -EAGAIN;
}

static void
queue_all(struct chan_wait *w)
{
	for (size_t i = 0; i < w->n_links; i++) {
		struct link *l = &w->links[i];

		l->is_queued = true;
		DL_APPEND(l->c->chan->waiting[l->c->op], l);
	}
}

static bool
is_queued(const struct link *l)
{
	bool is;

	uv_mutex_lock(l->wait->lock);
	is = l->is_queued;
	uv_mutex_unlock(l->wait->lock);
	return is;
}

/* Takes all links out of their lists, so that done stays as it is. A channel that was freed has taken its
 * link out itself. */
static void
leave(struct chan_wait *w)
{
	for (size_t i = 0; i < w->n_links; i++) {
		struct link *l = &w->links[i];
		struct brood_chan *ch = l->c->chan;

		if (!is_queued(l))
			continue;
		lock_channel(ch);
		uv_mutex_lock(w->lock);
		if (l->is_queued)
			take_link(l);
		uv_mutex_unlock(w->lock);
		unlock_channel(ch);
	}
}

/* --- a task waits ---------------------------------------------------------------------------- */

/* A case that was done stays done: the task only hears of it earlier. */
static bool
stop_wait(struct brood_task *t)
{
	struct chan_wait *w = t->wait.chan;

	leave(w);
	uv_mutex_lock(w->lock);
	if (w->done != NULL)
		task_unwake(t);
	uv_mutex_unlock(w->lock);
	return true;
}

static void
on_late(struct brood_loop *loop, void *arg)
{
	struct brood_task *t = arg;

	(void)loop;
	if (t->state == TASK_WAITING && stop_wait(t))
		task_wake(t, -ETIMEDOUT);
}

static int
wait_in_task(struct chan_wait *w, int64_t ms)
{
	struct brood_task *t = w->task;
	brood_id late = 0;
	int r;

	t->wait.chan = w;
	if (ms > 0) {
		late = brood_set_timeout(t->loop, (uint64_t)ms, on_late, t);
		if (late == 0) {
			(void)stop_wait(t);
			return -ENOMEM;
		}
	}
	loop_expect(t->loop);
	r = task_wait(t, stop_wait);
	loop_unexpect(t->loop);
	if (late != 0)
		brood_clear(t->loop, late);
	/* Whoever ended the wait has removed that link, and stop_wait() all of them. */
	if (w->n_links > 1)
		leave(w);
	return r;
}

/* Tasks that only pass values to each other are always woken by microtasks, which would keep the loop
 * from its next turn. */
static int
give_way(struct brood_task *t)
{
	struct tasks *ts = t->loop->tasks;
	int r;

	if (t->loop->sched != NULL)
		return sched_should_yield() ? brood_yield() : 0;
	if (ts->chan_turn != t->loop->stats.turns) {
		ts->chan_turn = t->loop->stats.turns;
		ts->chan_calls = 0;
	}
	if (ts->chan_calls < CALLS_PER_TURN) {
		ts->chan_calls++;
		return 0;
	}
	r = brood_yield();
	return r == -ENOMEM ? 0 : r;
}

/* --- a thread waits -------------------------------------------------------------------------- */

static int
open_own_lock(struct chan_wait *w)
{
	int r = uv_mutex_init(w->lock);

	if (r < 0)
		return r;
	r = uv_cond_init(w->is_done);
	if (r < 0)
		uv_mutex_destroy(w->lock);
	return r;
}

static int
wait_in_thread(struct chan_wait *w, int64_t ms)
{
	uint64_t now = uv_hrtime(), end = 0;
	int r = 0;

	if (ms > 0)
		end = now + (uint64_t)(ms < MS_MAX ? ms : MS_MAX) * 1000000;
	uv_mutex_lock(w->lock);
	while (w->done == NULL && r == 0) {
		if (ms < 0)
			uv_cond_wait(w->is_done, w->lock);
		else if (now >= end)
			r = -ETIMEDOUT;
		else
			(void)uv_cond_timedwait(w->is_done, w->lock, end - now);
		now = uv_hrtime();
	}
	uv_mutex_unlock(w->lock);
	leave(w);
	uv_cond_destroy(w->is_done);
	uv_mutex_destroy(w->lock);
	return r;
}

/* --- brood.h --------------------------------------------------------------------------------- */

/* Under the locks of all channels: from now on the other side may end the wait. */
static int
begin_wait(struct chan_wait *w, int64_t ms)
{
	int r = w->task == NULL ? open_own_lock(w) : 0;

	if (r < 0)
		return r;
	if (w->task != NULL && w->task->loop->sched == NULL)
		w->thread = uv_thread_self();
	w->is_sleeper = w->task == NULL && ms < 0;
	if (w->is_sleeper)
		deadlock_count_sleepers(1);
	queue_all(w);
	return 0;
}

/* Returns the milliseconds until end_ns, rounded up, and at least 1. */
static int64_t
ms_until(uint64_t end_ns)
{
	uint64_t now_ns = uv_hrtime();

	return end_ns > now_ns ? (int64_t)((end_ns - now_ns + 999999) / 1000000) : 1;
}

static uint64_t
ms_to_ns(uint64_t ms)
{
	return (ms < MS_MAX ? ms : MS_MAX) * 1000000;
}

/* Returns when the first timer channel is due, or UINT64_MAX. */
static uint64_t
first_due_ns(const struct chan_wait *w)
{
	uint64_t first_ns = UINT64_MAX;

	for (size_t i = 0; i < w->n_links; i++) {
		uint64_t due_ns = w->links[i].c->chan->due_ns;

		if (due_ns != 0 && due_ns < first_ns)
			first_ns = due_ns;
	}
	return first_ns;
}

static int
select_with(
    struct brood_task *t, struct link *links, struct brood_case *cases, size_t n, int64_t ms)
{
	uv_mutex_t own_lock;
	uv_cond_t is_done;
	struct chan_wait w = {.task = t,
	    .links = links,
	    /* cppcheck-suppress uninitvar ; begin_wait() initializes it */
	    .lock = t != NULL ? &t->loop->posted_lock : &own_lock,
	    .is_done = &is_done};
	uint64_t end_ns = ms > 0 ? uv_hrtime() + ms_to_ns((uint64_t)ms) : UINT64_MAX, due_ns;
	int r;

	sort_links(&w, cases, n);
	for (;;) {
		lock_all(&w);
		r = try_all(cases, n);
		if (r >= 0 || ms == 0) {
			unlock_all(&w);
			return r;
		}
		due_ns = first_due_ns(&w);
		if (due_ns < end_ns)
			ms = ms_until(due_ns);
		r = begin_wait(&w, ms);
		unlock_all(&w);
		if (r < 0)
			return r;
		r = w.task != NULL ? wait_in_task(&w, ms) : wait_in_thread(&w, ms);
		if (w.done != NULL)
			return (int)(w.done->c - cases);
		if (r != -ETIMEDOUT || due_ns >= end_ns ||
		    (w.task != NULL && w.task->interrupted != 0))
			return r;
		ms = end_ns != UINT64_MAX ? ms_until(end_ns) : -1;
	}
}

int
brood_select(struct brood_case *cases, size_t n, int64_t ms)
{
	IN_LIBRARY;
	struct link few[FEW], *links = few;
	struct brood_task *t = brood_self();
	int r = 0;

	if (n > INT_MAX)
		return -EINVAL;
	if (ms != 0 && t != NULL) {
		r = task_begin_wait(&t);
		if (r == 0)
			r = give_way(t);
	} else if (loop_is_here()) {
		ms = 0;
	}
	if (r < 0)
		return r;
	if (n > FEW)
		links = mem_alloc(n * sizeof *links);
	if (links == NULL)
		return -ENOMEM;
	r = select_with(t, links, cases, n, ms);
	if (links != few)
		mem_free(links);
	return r;
}

/* Sends or receives in a task, without the bookkeeping for several channels and timeouts. */
static int
transfer_in_task(struct brood_task *t, struct brood_case *c)
{
	IN_SCHED(t->loop->sched);
	struct brood_chan *ch = c->chan;
	struct chan_wait w;
	struct link link;
	int r = task_begin_wait(&t);

	if (r == 0)
		r = give_way(t);
	if (r < 0)
		return r;
	lock_channel(ch);
	if (try_case(c)) {
		unlock_channel(ch);
		return c->result;
	}
	link = (struct link){.c = c, .wait = &w};
	w = (struct chan_wait){
	    .task = t, .links = &link, .n_links = 1, .lock = &t->loop->posted_lock};
	(void)begin_wait(&w, -1);
	unlock_channel(ch);
	r = wait_in_task(&w, -1);
	return w.done != NULL ? c->result : r;
}

static int
transfer(struct brood_case *c)
{
	struct brood_task *t = brood_self();
	int r;

	if (c->chan == NULL)
		return -EINVAL;
	if (t != NULL && !c->chan->is_timer)
		return transfer_in_task(t, c);
	r = brood_select(c, 1, -1);
	return r < 0 ? r : c->result;
}

int
brood_chan_send(struct brood_chan *ch, void *value)
{
	return transfer(&(struct brood_case){.chan = ch, .value = value, .op = BROOD_SEND});
}

int
brood_chan_try_send(struct brood_chan *ch, void *value)
{
	struct brood_case c = {.chan = ch, .value = value, .op = BROOD_SEND};
	int r = ch != NULL ? brood_select(&c, 1, 0) : -EINVAL;

	return r < 0 ? r : c.result;
}

int
brood_chan_recv(struct brood_chan *ch, void **ret_value)
{
	struct brood_case c = {.chan = ch, .op = BROOD_RECV};
	int r = transfer(&c);

	if (r == 0 && ret_value != NULL)
		*ret_value = c.value;
	return r;
}

void
brood_chan_close(struct brood_chan *ch)
{
	IN_LIBRARY;

	lock_channel(ch);
	close_locked(ch);
	unlock_channel(ch);
}

int
chan_add_to_counter(struct brood_chan *ch, int delta)
{
	IN_LIBRARY;
	int sum;
	bool is_valid;

	lock_channel(ch);
	is_valid = !ckd_add(&sum, ch->counter, delta) && sum >= 0;
	if (is_valid) {
		ch->counter = sum;
		ch->is_closed = false;
		if (sum == 0)
			close_locked(ch);
	}
	unlock_channel(ch);
	return is_valid ? 0 : -EINVAL;
}

struct brood_chan *
brood_chan_new(size_t n)
{
	struct brood_chan *ch = NULL;
	int r = -ENOMEM;

	if (n <= (SIZE_MAX - sizeof *ch) / sizeof ch->values[0])
		ch = mem_calloc(1, sizeof *ch + n * sizeof ch->values[0]);
	if (ch != NULL)
		r = uv_mutex_init(&ch->lock);
	if (r < 0) {
		mem_free(ch);
		errno = -r;
		return NULL;
	}
	ch->size = n;
	return ch;
}

struct brood_chan *
brood_chan_after(uint64_t ms)
{
	struct brood_chan *ch = brood_chan_new(0);

	if (ch != NULL) {
		ch->is_timer = true;
		ch->due_ns = uv_hrtime() + ms_to_ns(ms);
	}
	return ch;
}

struct brood_chan *
brood_chan_ticker(uint64_t ms)
{
	uint64_t period_ms = ms > 0 ? ms : 1;
	struct brood_chan *ch = brood_chan_after(period_ms);

	if (ch != NULL)
		ch->period_ns = ms_to_ns(period_ms);
	return ch;
}

/* Closing also waits for the lock: the thread that has sent the last value may still hold it. */
void
brood_chan_free(struct brood_chan *ch)
{
	if (ch == NULL)
		return;
	brood_chan_close(ch);
	uv_mutex_destroy(&ch->lock);
	mem_free(ch);
}
