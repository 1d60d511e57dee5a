/*
 * quiet: the part of conns.h that looks for requests inside a worker. A look goes over the
 * descriptors of the worker and its descendants (/proc/PID/fd) and asks each connection that is
 * among them itself, by a copy of the descriptor that we hold for some microseconds
 * (pidfd_getfd(2), which the master may where it may look at the worker at all, but for filters of
 * containers). So a look costs some 4 us for each descriptor, however many connections there are
 * on the machine.
 *
 * Of processes that let no copy be made only the sockets' inodes are kept, and their connections
 * are found in the list of all of the port (diag.h), at the price of that list.
 */
#include <errno.h>
#include <linux/sockios.h>
#include <linux/tcp.h> /* the long struct tcp_info; not together with <netinet/tcp.h> */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/array.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/reuseport/conns.h"
#include "lib/reuseport/diag.h"
#include "lib/linux/freeze.h"
#include "lib/linux/proc.h"
#include "lib/linux/unixsock.h"
#include "lib/util/procfs.h"

#define TREE_MAX    1024
#define SLICE_US    1500
#define FDS_A_SLICE 64
#define TICK_MS     4 /* the resolution of the times in struct tcp_info */

/* Since the last answer; see quiet_is_calm(). */
#define PAUSES_MS  TICK_MS
#define ASKS_MS    24
#define IS_RARE_MS 200

#define SLOW_ANSWER_MS 100 /* a response that was still being sent after this may be a stream */
#define FRESH_RTOS     5 /* a request may be lost, and lost again when it is sent again */
#define DISTANT_RTT_MS 5 /* beyond the local network, where packet loss is common */
#define DISTANT_MS     9000 /* two retransmissions, from the 3 s of RFC 6298, section 5.7 */

enum sender { SENDER_CLIENT, SENDER_WORKER, SENDER_UNKNOWN };

/* Finds out who sent last if both did within one tick of the kernel's clock. A request also
 * acknowledges the response before it, so the worker sent last if its data is unacknowledged or was
 * acknowledged later. */
static enum sender
break_tie(const struct quiet_conn *now, const struct quiet_conn *before)
{
	bool was_busy;

	if (now->unacked > 0 || now->acked_ms < now->heard_ms)
		return SENDER_WORKER;
	if (!before)
		return SENDER_UNKNOWN;
	was_busy = before->inside && !before->guessed;
	if (now->sent == before->sent && now->received != before->received)
		return SENDER_CLIENT;
	if (now->sent == before->sent && before->guessed)
		return SENDER_UNKNOWN;
	if (now->sent == before->sent)
		return was_busy ? SENDER_CLIENT : SENDER_WORKER;
	if (now->received == before->received)
		return SENDER_WORKER;
	return !was_busy && now->bare_acks != before->bare_acks ? SENDER_WORKER : SENDER_UNKNOWN;
}

static enum sender
last_sender(const struct quiet_conn *now, const struct quiet_conn *before)
{
	if (now->received == 0 || now->sent == 0)
		return now->received > 0 ? SENDER_CLIENT : SENDER_WORKER;
	if (now->heard_ms != now->spoke_ms)
		return now->heard_ms < now->spoke_ms ? SENDER_CLIENT : SENDER_WORKER;
	return break_tie(now, before);
}

/* Returns true if the worker has sent more than once since the last request. Without an earlier
 * sample, a response that took long is all there is to go by. */
static bool
is_streaming(const struct quiet_conn *now, const struct quiet_conn *before)
{
	if (!before)
		return now->sent > 0 && now->heard_ms >= (uint64_t)now->spoke_ms + SLOW_ANSWER_MS;
	return now->received == before->received &&
	       (before->streams || (now->sent != before->sent && !before->inside));
}

void
quiet_judge(struct quiet_conn *now, const struct quiet_conn *before)
{
	enum sender last = last_sender(now, before);
	bool is_busy = now->unread > 0 || now->unsent > 0 || last == SENDER_CLIENT;

	now->deferred_us = before ? before->deferred_us : 0;
	now->streams = is_streaming(now, before);
	now->guessed = !is_busy && (last == SENDER_UNKNOWN || now->streams) &&
	               now->spoke_ms < QUIET_DOUBT_MS;
	now->inside = is_busy || now->guessed;
}

/* A client that lost a packet of the handshake has a much longer timeout than this side's. */
bool
quiet_is_fresh(const struct quiet_conn *c)
{
	uint32_t wait_ms = FRESH_RTOS * c->rto_ms + (c->rtt_ms >= DISTANT_RTT_MS ? DISTANT_MS : 0);

	return c->received == 0 && c->sent == 0 && c->heard_ms < wait_ms;
}

bool
quiet_is_calm(const struct quiet_conn *c)
{
	return (c->spoke_ms >= PAUSES_MS && c->spoke_ms <= ASKS_MS) || c->spoke_ms >= IS_RARE_MS;
}

enum look_step {
	LOOK_FDS, /* of the processes, one after the other */
	LOOK_LIST, /* of the ports, by IPv4 and by IPv6 */
};

struct quiet_look {
	struct quiet *quiet; /* the owner, which has the previous sample */
	const uint16_t *ports; /* of the call that goes on */
	size_t ports_len;
	enum look_step step;

	pid_t pids[1 + TREE_MAX];
	size_t pids_len, pids_at;
	struct procfs fds; /* of the process that is being looked at */
	int pidfd; /* of it; -1 when it lets no copy be made */
	bool may_close; /* its idle connections */
	bool has_frozen; /* the worker, from the first connection closed to the end of the slice */
	struct freeze frozen;
	bool has_sampled; /* waited_us is from the current call */
	uint64_t waited_us; /* how long a thread of the worker may have been waiting for a CPU */

	uint32_t *inodes; /* sockets to be found in the list */
	size_t inodes_len, inodes_cap;
	int diag;
	bool asked;
	size_t port_at;
	int family;

	struct quiet_conn *conns;
	size_t conns_len, conns_cap;
	unsigned inside;
};

static void
look_free(struct quiet_look *k)
{
	if (!k)
		return;
	procfs_close(&k->fds);
	fd_close(&k->pidfd);
	fd_close(&k->diag);
	mem_free(k->inodes);
	mem_free(k->conns);
	mem_free(k);
}

static int
look_new(struct quiet *q, pid_t pid)
{
	struct quiet_look *k = mem_calloc(1, sizeof(*k));
	int n;

	if (!k)
		return -ENOMEM;
	k->quiet = q;
	k->family = AF_INET;
	k->pidfd = k->diag = k->fds.fd = -1;
	k->pids[0] = pid;
	n = proc_descendants(pid, k->pids + 1, TREE_MAX);
	if (n < 0) {
		look_free(k);
		return n;
	}
	k->pids_len = 1 + (size_t)n;
	q->look = k;
	return 0;
}

/* --- one connection ------------------------------------------------------------------------ */

static int
compare_conns(const void *a, const void *b)
{
	const struct quiet_conn *x = a, *y = b;

	return (x->inode > y->inode) - (x->inode < y->inode);
}

static const struct quiet_conn *
seen_before(const struct quiet *q, uint32_t inode)
{
	const struct quiet_conn key = {.inode = inode};

	return q->seen_len == 0 ? NULL
	                        : bsearch(&key, q->seen, q->seen_len, sizeof(key), compare_conns);
}

/* The peer's end counts as a byte that was received. */
static int
add_conn(struct quiet_look *k, uint32_t inode, const struct tcp_info *info, uint32_t unread)
{
	unsigned end = info->tcpi_state == STATE_CLOSE_WAIT;
	struct quiet_conn c = {
	    .inode = inode,
	    .unread = unread,
	    .unsent = info->tcpi_notsent_bytes,
	    .spoke_ms = info->tcpi_last_data_sent,
	    .heard_ms = info->tcpi_last_data_recv,
	    .acked_ms = info->tcpi_last_ack_recv,
	    .unacked = info->tcpi_unacked,
	    .bare_acks = info->tcpi_segs_in - info->tcpi_data_segs_in,
	    .rto_ms = info->tcpi_rto / 1000,
	    .rtt_ms = info->tcpi_rtt / 1000,
	    .is_distant = info->tcpi_min_rtt >= DISTANT_RTT_MS * 1000,
	    .sent = info->tcpi_bytes_sent,
	    .received = info->tcpi_bytes_received > end ? info->tcpi_bytes_received - end : 0,
	};

	if (ARRAY_RESERVE(k->conns, k->conns_cap, k->conns_len + 1) < 0)
		return -ENOMEM;
	quiet_judge(&c, seen_before(k->quiet, inode));
	k->inside += c.inside;
	k->conns[k->conns_len++] = c;
	return 0;
}

/* Kernels before 4.19 do not count what was sent. */
static bool
is_whole(size_t info_len)
{
	const struct tcp_info *info;

	return info_len >=
	       offsetof(struct tcp_info, tcpi_bytes_sent) + sizeof(info->tcpi_bytes_sent);
}

/* --- by a copy of the descriptor ----------------------------------------------------------- */

static bool
has_port(const struct quiet_look *k, int fd)
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} a;
	socklen_t len = sizeof(a);
	in_port_t port;

	if (getsockname(fd, &a.any, &len) < 0)
		return false;
	port = a.any.sa_family == AF_INET ? a.v4.sin_port : a.v6.sin6_port;
	for (size_t i = 0; i < k->ports_len; i++)
		if (k->ports[i] == ntohs(port))
			return true;
	return false;
}

/* Returns true if the worker may not have run since its last write on c. The client that the headers wake
 * often preempts the server before it writes the body. An overloaded worker always has a thread waiting,
 * so this defers a close by at most QUIET_DOUBT_MS. */
static bool
may_be_mid_response(struct quiet_look *k, struct quiet_conn *c)
{
	/* Sample before the first freeze. Later, a request could arrive between the checks and the close. */
	if (!k->has_sampled)
		k->waited_us = cpuwait_sample(&k->quiet->cpuwait, k->pids, k->pids_len);
	k->has_sampled = true;
	if (c->spoke_ms >= QUIET_DOUBT_MS || c->spoke_ms >= k->waited_us / 1000 + TICK_MS)
		return false;
	if (c->deferred_us == 0)
		c->deferred_us = clock_now_us();
	return clock_now_us() - c->deferred_us < QUIET_DOUBT_MS * 1000ull;
}

/* Returns true if the connection that was added last is idle and due to be closed. */
static bool
wants_to_close(struct quiet_look *k, int fd)
{
	struct quiet_conn *c = &k->conns[k->conns_len - 1];
	int unread = 0;

	if (c->inside || quiet_is_fresh(c) || ioctl(fd, SIOCINQ, &unread) < 0 || unread > 0)
		return false;
	c->spared =
	    (k->quiet->closes == CLOSING_CALM && !quiet_is_calm(c)) || may_be_mid_response(k, c);
	return !c->spared;
}

/* What is not TCP has no such information; what listens, no ioctl. */
static int
look_at_copy(struct quiet_look *k, int fd, uint32_t inode)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);
	int unread = 0, error;

	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0 ||
	    (info.tcpi_state != STATE_ESTABLISHED && info.tcpi_state != STATE_CLOSE_WAIT) ||
	    !has_port(k, fd))
		return 0;
	if (!is_whole(len))
		return -EOPNOTSUPP;
	if (ioctl(fd, SIOCINQ, &unread) < 0)
		return 0;
	error = add_conn(k, inode, &info, unread > 0 ? (uint32_t)unread : 0);
	if (error < 0 || !k->may_close || !wants_to_close(k, fd))
		return error;
	/* The worker must not react while our copy is open: its close() would leave the socket in its
	 * epoll set, which would then report a connection that it has freed. */
	if (!k->has_frozen) {
		k->has_frozen = true;
		k->quiet->frozen_us = clock_now_us();
		(void)freeze_add(&k->frozen, k->pids[0]); /* a late worker stops before it runs again */
		k->conns_len--; /* a request may have arrived meanwhile */
		return look_at_copy(k, fd, inode);
	}
	/* With only the worker's input closed, the client could send a request that nobody reads. */
	k->conns[k->conns_len - 1].closing = true;
	(void)shutdown(fd, SHUT_RDWR); /* over already is fine */
	return 0;
}

/* 1: it could not be copied. If the worker closes its own within these microseconds, the connection
 * ends with ours. */
static int
try_copy(struct quiet_look *k, int number, uint32_t inode)
{
	int copy = (int)syscall(__NR_pidfd_getfd, k->pidfd, number, 0), error;

	if (copy < 0)
		return errno == EBADF || errno == ESRCH ? 0 : 1;
	for (size_t i = 0; i < k->quiet->unix_len; i++)
		k->inside += unixsock_is_connection_of(copy, k->quiet->unix_fds[i]);
	error = look_at_copy(k, copy, inode);
	fd_close(&copy);
	return error;
}

/* --- by the list --------------------------------------------------------------------------- */

static int
add_inode(struct quiet_look *k, uint32_t inode)
{
	if (ARRAY_RESERVE(k->inodes, k->inodes_cap, k->inodes_len + 1) < 0)
		return -ENOMEM;
	k->inodes[k->inodes_len++] = inode;
	return 0;
}

static int
compare_inodes(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static bool
holds_inode(void *arg, ino_t inode)
{
	const struct quiet_look *k = arg;
	uint32_t key = (uint32_t)inode;

	return bsearch(&key, k->inodes, k->inodes_len, sizeof(key), compare_inodes) != NULL;
}

/* The peer's end is a byte to be read, until it is. */
static int
take_conn(void *arg, const struct inet_diag_msg *msg, size_t len)
{
	struct quiet_look *k = arg;
	unsigned end = msg->idiag_state == STATE_CLOSE_WAIT;
	uint32_t inode = msg->idiag_inode;
	struct tcp_info info;

	if ((msg->idiag_state != STATE_ESTABLISHED && !end) ||
	    !holds_inode(k, inode))
		return 0;
	if (!is_whole(diag_copy_tcp_info(msg, len, &info, sizeof(info))))
		return -EOPNOTSUPP;
	return add_conn(k, inode, &info, msg->idiag_rqueue > end ? msg->idiag_rqueue - end : 0);
}

/* One part of one list. 1: there is more; 0: that was all; or a negative errno. */
static int
look_at_list(struct quiet_look *k)
{
	int r = 0;

	if (k->inodes_len == 0 || k->port_at >= k->ports_len)
		return 0;
	if (!k->asked)
		r = diag_ask_all(k->diag, k->family, STATES_ALL, htons(k->ports[k->port_at]), true);
	if (r < 0)
		return r;
	k->asked = true;
	r = diag_receive(k->diag, take_conn, k);
	if (r != 0)
		return r;
	k->asked = false;
	if (k->family == AF_INET) {
		k->family = AF_INET6;
	} else {
		k->family = AF_INET;
		k->port_at++;
	}
	return 1;
}

/* --- the descriptors ----------------------------------------------------------------------- */

/* A program that handles the signal ends its connections in its own way. So may the parent of the
 * process that holds them, as in a prefork server. */
static bool
may_close_for(const struct quiet_look *k, pid_t pid)
{
	const struct quiet *q = k->quiet;

	if (q->closes == CLOSING_NONE)
		return false;
	for (; q->signal != 0 && pid > 0; pid = pid == k->pids[0] ? 0 : proc_parent(pid))
		if (!proc_has_default_action(pid, q->signal))
			return false;
	return pid >= 0;
}

/* The files in /proc/PID belong to root from the moment that an exiting process has released its memory,
 * which is well before it becomes a zombie. The order of the tests follows those two states. */
static bool
is_exiting(pid_t pid)
{
	return proc_is_dying(pid) || proc_has_ended(pid);
}

/* A descendant that is exiting serves no client; the worker itself ought not to be exiting. */
static int
open_process(struct quiet_look *k)
{
	pid_t pid = k->pids[k->pids_at];
	int error;

	k->may_close = may_close_for(k, pid);
	k->pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
	error = procfs_open(&k->fds, pid, "fd");
	if (error == 0)
		return 0;
	if (is_exiting(pid))
		return k->pids_at == 0 ? -ESRCH : 0;
	return error;
}

static int
look_at_fd(struct quiet_look *k, int fd)
{
	char link[PROCFS_LINK_SIZE];
	ino_t inode;
	int r = 1;

	/* Without CAP_SYS_PTRACE, root can list another user's descriptors but not read them. The worker's
	 * other processes still count. Any other error means that the descriptor has been closed. */
	if (procfs_fd_link(&k->fds, fd, link) == -EACCES && !k->quiet->was_denied)
		k->quiet->was_denied = !is_exiting(k->pids[k->pids_at]);
	inode = procfs_socket_inode(link);
	if (inode == 0 || inode > UINT32_MAX)
		return 0;
	if (k->pidfd >= 0)
		r = try_copy(k, fd, (uint32_t)inode);
	if (r <= 0)
		return r;
	fd_close(&k->pidfd); /* not for the next one either */
	return add_inode(k, (uint32_t)inode);
}

static int
end_of_fds(struct quiet_look *k)
{
	k->step = LOOK_LIST;
	if (k->inodes_len == 0)
		return 0;
	qsort(k->inodes, k->inodes_len, sizeof(*k->inodes), compare_inodes);
	for (size_t i = 0; i < k->quiet->unix_len; i++) {
		int n = unixsock_count_matching(k->quiet->unix_fds[i], holds_inode, k);

		if (n < 0)
			return n;
		k->inside += (unsigned)n;
	}
	return k->ports_len > 0 ? diag_open(&k->diag) : 0;
}

/* Some of the descriptors of one process. 1, or a negative errno. */
static int
look_at_fds(struct quiet_look *k)
{
	int error = k->fds.fd >= 0 ? 0 : open_process(k);

	for (int i = 0; error == 0 && i < FDS_A_SLICE && k->fds.fd >= 0; i++) {
		int fd = procfs_next_entry(&k->fds);

		if (fd >= 0)
			error = look_at_fd(k, fd);
		else
			procfs_close(&k->fds);
	}
	freeze_end(&k->frozen);
	k->has_frozen = false;
	if (error == 0 && k->fds.fd < 0) {
		fd_close(&k->pidfd);
		if (++k->pids_at == k->pids_len)
			error = end_of_fds(k);
	}
	return error < 0 ? error : 1;
}

/* --- a look -------------------------------------------------------------------------------- */

/* This look becomes the one before. */
static int
look_finish(struct quiet *q)
{
	struct quiet_look *k = q->look;
	int inside = (int)k->inside;

	if (k->conns_len > 0)
		qsort(k->conns, k->conns_len, sizeof(*k->conns), compare_conns);
	mem_free(q->seen);
	q->seen = k->conns;
	q->seen_len = k->conns_len;
	q->seen_cap = k->conns_cap;
	k->conns = NULL;
	q->look = NULL;
	look_free(k);
	return inside;
}

static int
look_on(struct quiet *q, uint64_t until_us)
{
	struct quiet_look *k = q->look;
	int r;

	do {
		r = k->step == LOOK_FDS ? look_at_fds(k) : look_at_list(k);
		if (r == 0)
			return look_finish(q);
		if (r < 0) {
			q->look = NULL;
			look_free(k);
			return r;
		}
	} while (clock_now_us() < until_us);
	return k->inside > 0 ? (int)k->inside : 1;
}

int
quiet_look(
    struct quiet *q, pid_t pid, const uint16_t *ports, size_t ports_len, uint64_t *ret_cost_us)
{
	uint64_t began_us = clock_now_us(), cpu_us = clock_cpu_us();
	int r = q->look ? 0 : look_new(q, pid);

	if (r == 0) {
		q->look->ports = ports;
		q->look->ports_len = ports_len;
		q->look->has_sampled = false;
		r = look_on(q, began_us + SLICE_US);
	}
	*ret_cost_us = clock_cpu_us() - cpu_us;
	return r;
}

void
quiet_done(struct quiet *q)
{
	look_free(q->look);
	mem_free(q->seen);
	*q = (struct quiet){0};
}
