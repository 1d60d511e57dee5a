/*
 * Detects connections that another process accepts, with two nested epoll sets.
 *
 * epoll_wait(2) polls a socket again before it reports it, so it misses a connection that has been
 * accepted meanwhile. The inner set therefore holds the sockets and an eventfd that is always
 * readable. Each connection is an edge on the inner set, and the outer, edge-triggered set reports
 * that edge, because the inner one is still readable when it is polled again.
 */
#include "lib/linux/arrivals.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include "lib/util/fd.h"

static int
add_to_set(int set, int fd, uint32_t events)
{
	struct epoll_event ev = {.events = events};

	return epoll_ctl(set, EPOLL_CTL_ADD, fd, &ev) == 0 || errno == EEXIST ? 0 : -errno;
}

int
arrivals_open(struct arrivals *ret)
{
	int r;

	*ret = ARRIVALS_CLOSED;
	if ((ret->sockets = epoll_create1(EPOLL_CLOEXEC)) < 0 ||
	    (ret->edges = epoll_create1(EPOLL_CLOEXEC)) < 0 ||
	    (ret->ready = eventfd(1, EFD_CLOEXEC)) < 0)
		r = -errno;
	else
		r = arrivals_add(ret, ret->ready);
	if (r < 0)
		arrivals_close(ret);
	return r;
}

int
arrivals_add(const struct arrivals *a, int fd)
{
	return add_to_set(a->sockets, fd, EPOLLIN);
}

int
arrivals_start(const struct arrivals *a)
{
	int r = add_to_set(a->edges, a->sockets, EPOLLIN | EPOLLET);

	(void)arrivals_take(a); /* a readable descriptor is reported once when it is added */
	return r;
}

bool
arrivals_take(const struct arrivals *a)
{
	struct epoll_event ev;

	return a->edges < 0 || epoll_wait(a->edges, &ev, 1, 0) != 0;
}

void
arrivals_close(struct arrivals *a)
{
	fd_close(&a->edges);
	fd_close(&a->sockets);
	fd_close(&a->ready);
}
