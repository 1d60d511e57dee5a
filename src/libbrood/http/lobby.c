/*
 * lobby: waits for the first bytes of new connections; see lobby.h.
 */
#include "http/lobby.h"

#include <sys/epoll.h>

#include "lib/util/fd.h"
#include "http/conn.h"
#include "http/server.h"
#include "runtime/task.h"

#define EVENTS_MAX 64

static void
set_waiting(struct conn *c, bool is_waiting)
{
	struct lobby *l = &c->http->lobby;

	c->is_waiting = is_waiting;
	l->n_waiting += is_waiting ? 1 : -1u;
	(l->n_waiting > 0 ? uv_ref : uv_unref)((uv_handle_t *)&l->poll);
}

static void
on_readable(uv_poll_t *poll, int status, int events)
{
	struct brood_http *http = poll->data;
	struct epoll_event ready[EVENTS_MAX];
	int n = epoll_wait(http->lobby.fd, ready, EVENTS_MAX, 0);

	(void)status, (void)events;
	/* One connection's handler may close the others, which must then keep their pins. */
	for (int i = 0; i < n; i++)
		set_waiting(ready[i].data.ptr, false);
	for (int i = 0; i < n; i++) {
		brood_enter(http->loop);
		conn_read_first(ready[i].data.ptr);
		brood_leave(http->loop);
	}
}

static bool
is_empty_lobby(const uv_handle_t *handle)
{
	return handle->type == UV_POLL && ((const uv_poll_t *)handle)->poll_cb == on_readable &&
	       !uv_has_ref(handle);
}

void
lobby_open(struct brood_http *http)
{
	struct lobby *l = &http->lobby;

	/* On a scheduler, every connection needs a handle while its handler runs. */
	l->fd = http->sched == NULL ? epoll_create1(EPOLL_CLOEXEC) : -1;
	if (l->fd < 0 || loop_poll_init(http->loop, &l->poll, l->fd) < 0) {
		fd_close(&l->fd);
		return;
	}
	l->poll.data = http;
	http->pins++;
	http->loop->is_idle_handle = is_empty_lobby;
	(void)uv_poll_start(&l->poll, UV_READABLE, on_readable);
	uv_unref((uv_handle_t *)&l->poll);
}

static void
on_closed(uv_handle_t *handle)
{
	server_unpin(handle->data);
}

void
lobby_close(struct brood_http *http)
{
	if (http->lobby.fd >= 0)
		uv_close((uv_handle_t *)&http->lobby.poll, on_closed);
	fd_close(&http->lobby.fd);
}

bool
lobby_add(struct conn *c)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = c};
	int set = c->http->lobby.fd;

	if (set < 0 || c->is_in_lobby || epoll_ctl(set, EPOLL_CTL_ADD, c->fd, &event) < 0)
		return false;
	c->is_in_lobby = true;
	set_waiting(c, true);
	return true;
}

/* close(2) removes the entry unless a forked child has the socket too. Once reported, it is silent. */
void
lobby_remove(struct conn *c, bool is_closing)
{
	if (c->is_waiting || (c->is_in_lobby && !is_closing))
		(void)epoll_ctl(c->http->lobby.fd, EPOLL_CTL_DEL, c->fd, NULL);
	if (c->is_waiting)
		set_waiting(c, false);
	c->is_in_lobby = false;
}
