/*
 * busy: see the header. All timers send the same signal, and the signal does not say which timer
 * sent it: the handler looks for timers that have run out.
 */
#include "broodd/worker/busy.h"

#include <signal.h>
#include <string.h>
#include <time.h>
#include <utlist.h>
#include <uv.h>

#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/processes.h"

#define BUSY_SIGNAL (SIGRTMIN + 5) /* only for the master; workers get the default action back */

struct watched {
	worker_id worker;
	timer_t timer;
	struct watched *next;
};

struct busy {
	struct loop *loop;
	uv_signal_t signal;
	struct watched *all;
};

static bool
has_fired(const struct watched *w)
{
	struct itimerspec left;

	return timer_gettime(w->timer, &left) != 0 ||
	       (left.it_value.tv_sec == 0 && left.it_value.tv_nsec == 0);
}

static void
forget(struct busy *b, struct watched *w)
{
	LL_DELETE(b->all, w);
	(void)timer_delete(w->timer);
	mem_free(w);
}

/* First collects all timers that have fired, then reports them, since the core may arm new timers
 * while it handles an event. */
static void
on_signal(uv_signal_t *handle, int number)
{
	struct busy *b = handle->data;
	struct watched *w, *next, *fired = NULL;

	(void)number;
	LL_FOREACH_SAFE (b->all, w, next) {
		if (!has_fired(w))
			continue;
		LL_DELETE(b->all, w);
		LL_PREPEND(fired, w);
	}
	while ((w = fired)) {
		const struct event ev = {.kind = EVENT_BUSY, .worker = w->worker};

		LL_DELETE(fired, w);
		(void)timer_delete(w->timer);
		mem_free(w);
		loop_step(b->loop, &ev);
	}
}

/* Returns l->process->busy, created at its first use, since most masters have no watchdog. NULL: out of
 * memory. */
static struct busy *
get(struct loop *l)
{
	struct busy *b = l->process->busy;

	if (b)
		return b;
	b = mem_calloc(1, sizeof(*b));
	if (!b)
		return NULL;
	b->loop = l;
	if (uv_signal_init(&l->uv, &b->signal) != 0) {
		mem_free(b);
		return NULL;
	}
	b->signal.data = b;
	l->process->busy = b;
	(void)uv_signal_start(&b->signal, on_signal, BUSY_SIGNAL); /* else no EVENT_BUSY */
	return b;
}

/* Deletes the previous timer of `worker`, and the timers of workers that no longer exist. */
static void
clean(struct busy *b, worker_id worker)
{
	struct watched *w, *next;

	LL_FOREACH_SAFE (b->all, w, next)
		if (w->worker == worker || !core_find_worker(b->loop->core, w->worker))
			forget(b, w);
}

void
busy_watch(struct loop *l, const struct action *a)
{
	const struct itimerspec time = {.it_value = {.tv_sec = (time_t)(a->busy.ms / 1000),
	                                    .tv_nsec = (long)(a->busy.ms % 1000) * 1000000}};
	struct sigevent notify = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = BUSY_SIGNAL};
	struct busy *b = get(l);
	struct watched *w;
	clockid_t clock;

	if (!b)
		return;
	clean(b, a->worker);
	w = mem_calloc(1, sizeof(*w));
	if (!w)
		return;
	w->worker = a->worker;
	if (a->pid <= 0 || clock_getcpuclockid(a->pid, &clock) != 0 ||
	    timer_create(clock, &notify, &w->timer) != 0) {
		mem_free(w);
		return;
	}
	LL_PREPEND(b->all, w);
	(void)timer_settime(w->timer, 0, &time, NULL); /* cannot fail with a timer of ours */
}

void
busy_done(struct loop *l)
{
	struct busy *b = l->process->busy;

	if (!b)
		return;
	l->process->busy = NULL;
	while (b->all)
		forget(b, b->all);
	HANDLES_CLOSE(mem_free, b, &b->signal);
}
