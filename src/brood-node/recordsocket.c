/*
 * recordsocket: a ring of descriptors between two threads. While the loop is blocked, each new socket
 * displaces the oldest one, whose client has probably given up.
 */
#include "brood-node/recordsocket.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#define PENDING_MAX 8
/* An entry is 0 if it is empty. Otherwise, the descriptor is in the bits above these. */
#define IS_USED      1
#define MAY_SNAPSHOT 2
#define FD_SHIFT     2

static struct {
	uv_async_t wakeup;
	recordsocket_fn fn;
	atomic_int pending[PENDING_MAX];
	unsigned next; /* only the loopwatch thread uses this */
} ring;

static void
on_wakeup(uv_async_t *wakeup)
{
	(void)wakeup;
	for (size_t i = 0; i < PENDING_MAX; i++) {
		int entry = atomic_exchange(&ring.pending[i], 0);

		if (entry != 0)
			ring.fn(entry >> FD_SHIFT, (entry & MAY_SNAPSHOT) != 0);
	}
}

int
recordsocket_start(uv_loop_t *loop, recordsocket_fn fn)
{
	int r = uv_async_init(loop, &ring.wakeup, on_wakeup);

	ring.fn = fn;
	if (r == 0)
		uv_unref((uv_handle_t *)&ring.wakeup);
	return r;
}

void
recordsocket_stop(void)
{
	uv_close((uv_handle_t *)&ring.wakeup, NULL);
}

int
recordsocket_open(bool may_snapshot)
{
	int ends[2], displaced;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
		return -errno;
	displaced = atomic_exchange(&ring.pending[ring.next++ % PENDING_MAX],
	    ends[0] << FD_SHIFT | (may_snapshot ? MAY_SNAPSHOT : 0) | IS_USED);
	if (displaced != 0)
		(void)close(displaced >> FD_SHIFT);
	(void)uv_async_send(&ring.wakeup);
	return ends[1];
}
