/*
 * monitor: see the header.
 *
 * The epoll set costs nothing per connection, because the kernel wakes it for hang-ups and errors
 * alone. The event loop watches the descriptor of the set.
 *
 * When a socket leaves a steered group, the order of the group changes (R3), and if several leave,
 * the result depends on which left first. The ready list of the set has them in that order. The
 * monitor takes all of them from the list before it makes the first one listen again, so that it
 * notices every socket that a worker shuts down in a row.
 *
 * Two cases remain: a worker calls shutdown() in the microseconds in which other sockets are made
 * to listen again, or it shuts a socket down and listens again itself before the monitor looks.
 * Then the map has two sockets of the group swapped for as long as the group lives. That has no
 * effect while both slots serve. Otherwise connections arrive at a parked seat, and the master
 * watches and redistributes its queue as that of any other seat. We know of no program that does
 * either.
 */
#include "broodd/listener/monitor.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <utlist.h>

#include "lib/util/clock.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/hash.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/sockets/pair.h"
#include "broodd/listener/listener.h"
#include "broodd/loop/balancer.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "lib/reuseport/ebpf.h"
#include "lib/reuseport/queue.h"

#define EVENTS_A_LOOK 64
#define RETRY_MS      1000
#define TELL_FOR_US   1000000
/* Log lines in that time, in case a worker shuts its sockets down in a loop. */
#define TELL_LINES    8

struct watched {
	int fd;
	struct listener *ls;
	unsigned i; /* index in ls->fds */
	bool down;
	bool lost; /* listen() failed, so the monitor tries again */
	UT_hash_handle hh;
	struct watched *prev, *next; /* in monitor->down */
};

struct monitor {
	int epoll_fd;
	uv_poll_t poll;
	uv_timer_t retry; /* runs while a socket is down and cannot listen */
	struct watched *by_fd;
	struct watched *down; /* sockets that are shut down, in that order */
};

static struct watched *
find(struct monitor *g, int fd)
{
	struct watched *w;

	HASH_FIND_INT(g->by_fd, &fd, w);
	return w;
}

static void
forget(struct monitor *g, struct watched *w)
{
	if (w->down)
		DL_DELETE(g->down, w);
	HASH_DEL(g->by_fd, w);
	mem_free(w);
}

/* --- the worker that did it ----------------------------------------------------------------- */

static bool
has_socket(const struct worker *w, unsigned slot, unsigned seat)
{
	return w && worker_home(w) == slot && w->seat == seat;
}

/* Returns a worker of the slot that has the socket of that seat, or NULL. */
static const struct worker *
worker_at(const struct app *a, unsigned slot, unsigned seat)
{
	const struct slot *s = slot < a->slots_len ? a->slots[slot] : NULL;
	const struct worker *w;

	if (!s)
		return NULL;
	if (has_socket(s->current, slot, seat))
		return s->current;
	if (has_socket(s->next, slot, seat))
		return s->next;
	for (w = s->leaving; w && !has_socket(w, slot, seat);)
		w = w->next_leaving;
	return w;
}

/* Finds the app, and the worker if only one has that socket. With sockets = pairs a neighbour may have it, too.
 * Workers that use the shared epoll set have the sockets of all slots. */
static struct log_who
find_who(const struct loop *l, const struct watched *w)
{
	struct log_who who = {.slot = -1};
	const struct worker *worker;
	const struct app *a = core_find_app(l->core, w->ls->app);
	unsigned slot, seat;

	if (!a)
		return who;
	who.app = a->name;
	if (w->ls->shape != LISTENER_STEERED)
		return who;
	listener_seat_of(w->ls, w->i, &slot, &seat);
	worker = worker_at(a, slot, seat);
	if (!worker || worker->has_epollset || worker_has_company(worker))
		return who;
	who.slot = (int)slot;
	who.pid = worker->pid;
	who.generation = worker->generation->number;
	return who;
}

static bool
may_tell(struct listener *ls)
{
	uint64_t now_us = clock_now_us();

	if (ls->told_us == 0 || now_us - ls->told_us >= TELL_FOR_US) {
		ls->told_us = now_us;
		ls->told = 0;
	}
	return ls->told++ < TELL_LINES;
}

static void
tell_shut(struct loop *l, struct watched *w, const char *error)
{
	struct log_who who = find_who(l, w);

	if (!may_tell(w->ls))
		return;
	if (error)
		tell(l, LOG_LEVEL_ERROR, "listener_lost", &who,
		    "%s: a worker shut down the socket, and it cannot be reopened: %s; retrying "
		    "every second",
		    w->ls->key, error);
	else
		tell(l, LOG_LEVEL_WARN, "listener_shut", &who,
		    "%s: a worker shut down the socket; listening again (%llu times so far)",
		    w->ls->key, (unsigned long long)w->ls->hangups);
}

/* --- hanging up ----------------------------------------------------------------------------- */

static void
note_down(struct monitor *g, struct watched *w)
{
	w->down = true;
	w->ls->hangups++;
	DL_APPEND(g->down, w);
	if (w->ls->shape == LISTENER_STEERED)
		listener_left_group(w->ls, w->i);
}

/* Notes all sockets that hung up. The kernel puts a reported socket back at the end of the ready
 * list, so the loop ends when it reports none that is new. */
static void
collect(struct monitor *g)
{
	struct epoll_event events[EVENTS_A_LOOK];
	bool more = true;

	while (more) {
		int n = epoll_wait(g->epoll_fd, events, EVENTS_A_LOOK, 0);

		more = false;
		for (int i = 0; i < n; i++) {
			struct watched *w = find(g, events[i].data.fd);

			if (!w || w->down)
				continue;
			note_down(g, w);
			more = true;
		}
	}
}

static int
watch_socket(struct monitor *g, const struct watched *w)
{
	/* SHUT_RD is enough to end a UNIX socket, and is no EPOLLHUP. */
	struct epoll_event ev = {
	    .events = w->ls->kind == LISTEN_UNIX ? EPOLLRDHUP : 0, .data.fd = w->fd};

	return epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, w->fd, &ev) != 0 ? -errno : 0;
}

static void
unwatch_fd(struct monitor *g, int fd)
{
	struct epoll_event ev = {0};

	(void)epoll_ctl(g->epoll_fd, EPOLL_CTL_DEL, fd, &ev); /* fails only if it is not there */
}

/* Returns true if the socket listens again. A socket that cannot is taken out of the epoll set,
 * which would report it without end. */
static bool
listen_again(struct monitor *g, struct watched *w)
{
	struct loop *l = g->poll.loop->data;
	int backlog = w->ls->backlog < 0 ? INT_MAX : w->ls->backlog;

	if (listen(w->fd, backlog) != 0) {
		tell_shut(l, w, strerror(errno));
		if (!w->lost)
			unwatch_fd(g, w->fd);
		w->lost = true;
		return false;
	}
	if (w->lost)
		(void)watch_socket(g, w); /* it was in the set before, so there is room */
	w->lost = w->down = false;
	DL_DELETE(g->down, w);
	if (w->ls->shape == LISTENER_STEERED)
		listener_joined_group(w->ls, w->i);
	return true;
}

static void
give_up_unix(struct loop *l, struct listener *ls)
{
	const struct log_who who = {.app = ls->app, .slot = -1};
	const struct app *a = core_find_app(l->core, ls->app);

	monitor_remove(l, ls);
	if (ls->is_lost)
		return;
	ls->is_lost = true;
	listener_remove_file(ls);
	if (!a || a->wanted != APP_RUN || l->core->shutdown != SHUTDOWN_NONE)
		return;
	tell(l, LOG_LEVEL_WARN, "listener_shut", &who,
	    "%s: a worker shut down the socket; new workers will get a new one", ls->key);
	l->host->restore_soon(l);
}

static void
raise_all(struct monitor *g)
{
	struct loop *l = g->poll.loop->data;
	struct listener *steered = NULL;
	struct watched *w, *next;

	DL_FOREACH_SAFE (g->down, w, next) {
		if (w->ls->kind == LISTEN_UNIX) {
			give_up_unix(l, w->ls);
			continue;
		}
		if (!listen_again(g, w))
			continue;
		/* Most often all are sockets of one listener, so steer it once, after the last. */
		if (steered && steered != w->ls)
			l->balancer->steer(l, steered);
		steered = w->ls;
		tell_shut(l, w, NULL);
	}
	if (steered)
		l->balancer->steer(l, steered);
}

static void
on_retry(uv_timer_t *h)
{
	struct loop *l = h->loop->data;

	raise_all(l->monitor);
	if (!l->monitor->down)
		(void)uv_timer_stop(h);
}

static void
on_hangup(uv_poll_t *h, int status, int events)
{
	struct loop *l = h->loop->data;
	struct monitor *g = l->monitor;

	(void)events;
	if (status < 0)
		return; /* an epoll descriptor has no errors */
	collect(g);
	raise_all(g);
	if (g->down && !uv_is_active((uv_handle_t *)&g->retry))
		(void)uv_timer_start(&g->retry, on_retry, RETRY_MS, RETRY_MS);
}

int
monitor_flush(struct loop *l, struct listener *ls, unsigned i, const int *readers,
    unsigned readers_len)
{
	int r = 0;

	if (ebpf_can_migrate())
		r = ebpf_migration_begin(ls->fds[i], readers, readers_len);
	if (r < 0)
		return r;
	r = queue_flush(ls->fds[i], readers, readers_len, ls->backlog);
	/* If the socket could not listen again, the epoll set reports it in the next turn of the
	 * loop. */
	if (r == 0) {
		listener_left_group(ls, i);
		listener_joined_group(ls, i);
	}
	ls->program = 0;
	l->balancer->steer(l, ls);
	ebpf_migration_end();
	return r;
}

/* --- watched sockets ------------------------------------------------------------------------ */

static void
watch(struct monitor *g, struct listener *ls, unsigned i)
{
	struct watched *w = mem_calloc(1, sizeof(*w));

	if (!w)
		return; /* out of memory: this socket is not monitored */
	w->fd = ls->fds[i];
	w->ls = ls;
	w->i = i;
	HASH_ADD_INT(g->by_fd, fd, w);
	if (!w->hh.tbl)
		mem_free(w);
	else if (watch_socket(g, w) < 0)
		forget(g, w);
}

void
monitor_add(struct loop *l, struct listener *ls, const char *app)
{
	(void)snprintf(ls->app, sizeof(ls->app), "%s", app);
	if (!l->monitor || (ls->kind != LISTEN_TCP && !listener_owns_file(ls)))
		return;
	for (unsigned i = 0; i < ls->len; i++)
		if (!find(l->monitor, ls->fds[i]))
			watch(l->monitor, ls, i);
}

void
monitor_remove(struct loop *l, struct listener *ls)
{
	for (unsigned i = 0; l->monitor && i < ls->len; i++) {
		struct watched *w = find(l->monitor, ls->fds[i]);

		if (!w)
			continue;
		unwatch_fd(l->monitor, w->fd);
		forget(l->monitor, w);
	}
}

/* --- init and done -------------------------------------------------------------------------- */

int
monitor_init(struct loop *l, struct err *e)
{
	struct monitor *g = mem_calloc(1, sizeof(*g));
	int r;

	if (!g)
		return err_set(e, -ENOMEM, "out of memory");
	g->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	r = g->epoll_fd < 0 ? -errno : uv_poll_init(&l->uv, &g->poll, g->epoll_fd);
	if (r < 0) {
		fd_close(&g->epoll_fd);
		mem_free(g);
		return err_set(e, r, "epoll: %s", strerror(-r));
	}
	(void)uv_timer_init(&l->uv, &g->retry); /* cannot fail */
	g->poll.data = g->retry.data = g;
	l->monitor = g;
	return uv_poll_start(&g->poll, UV_READABLE, on_hangup);
}

static void
monitor_free(void *arg)
{
	struct monitor *g = arg;

	fd_close(&g->epoll_fd);
	mem_free(g);
}

void
monitor_done(struct loop *l)
{
	struct monitor *g = l->monitor;
	struct watched *w, *next;

	if (!g)
		return;
	HASH_ITER (hh, g->by_fd, w, next)
		forget(g, w);
	l->monitor = NULL;
	HANDLES_CLOSE(monitor_free, g, &g->poll, &g->retry);
}
