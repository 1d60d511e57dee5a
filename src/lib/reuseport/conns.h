/*
 * conns: established and half-open connections of this machine, by inet_diag (netlink). Each call
 * has its own netlink socket, or one that lives as long as what it reads; the kernel answers while
 * we ask, so nothing here waits for anybody. Connections are those of our network namespace.
 */
#ifndef BROOD_SYS_CONNS_H
#define BROOD_SYS_CONNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/linux/cpuwait.h"

/* 0, or a negative errno where connections can't be listed (-EOPNOTSUPP: no inet_diag). */
int conns_available(void);

/* Handshakes under way on the address of a listener: the peers whose SYN was answered. Zeroed is
 * empty. */
struct handshakes {
	struct handshake *items;
	size_t len, cap;
	struct handshake_list *list; /* where they are read from, until that ends */
	bool skips_retried; /* set by the caller: one whose SYN-ACK was retransmitted counts as over */
};

/* Those of the listening socket fd's address and port now, in the place of what was noted before;
 * at most 16,384. The whole group's: which member they will go to is not to be seen. Reads for 1
 * to 2 ms and leaves the rest, if the machine has so many connections, to handshakes_left(). 0, or
 * negative errno (-EOPNOTSUPP, -EPERM: not to be had here). */
int handshakes_note(int fd, struct handshakes *ret);
/* Forgets those that are over. Returns how many are left, at least 1 as long as not all have been
 * read, or a negative errno. At most 64 are looked at in a call (some 150 us); those that were not
 * count as left. */
int handshakes_left(struct handshakes *h);
void handshakes_done(struct handshakes *h);

/* Clients whose connection to the listener's address and port is established and was accepted by
 * nobody, in all queues of its group. The master's own (from STEER_NET, or from STEER_PORT on) are
 * no clients, and neither are those that a queue still holds though they are over: so 0 says that
 * a queue that is not empty holds nothing worth waiting for. Lists all connections of the port in one
 * go, at the price that is told in diag.h. */
int conns_waiting(int fd);
/* The same, plus the clients whose connection a process has accepted and not yet closed. */
int conns_open(int fd);
/* Like conns_waiting(), but a connection from this machine on which nothing was sent counts only if
 * count_silent is true and its client still has it open. */
int conns_calling(int fd, bool count_silent);

/* Finds the inode of the server's end of fd, a TCP or UNIX connection within this machine. It is 0 until a process
 * has accepted the connection. Returns false if that end cannot be found. */
bool conns_peer_inode(int fd, ino_t *ret);

/* One connection of a worker as one look saw it. */
struct quiet_conn {
	uint32_t inode;
	uint32_t unread, unsent; /* bytes that we did not read, that the network did not take yet */
	uint32_t spoke_ms, heard_ms; /* ago; both count from its beginning at first, in 4 ms steps */
	uint32_t rto_ms; /* after which what is lost is sent again, as far as this side knows */
	uint32_t rtt_ms; /* the smoothed round-trip time */
	uint32_t acked_ms; /* since the last acknowledgment arrived, with or without data */
	uint32_t unacked; /* segments that were sent and are not acknowledged yet */
	uint32_t bare_acks; /* segments without data that have arrived */
	uint64_t sent, received; /* bytes since its beginning */
	uint64_t deferred_us; /* when a preempted worker first kept it from being closed; 0 = never */
	bool is_distant; /* even its shortest round trip took 5 ms; delayed ACKs inflate rtt_ms */
	bool inside; /* the verdict: a request is in flight */
	bool guessed; /* it counts as in flight because the evidence is ambiguous */
	bool streams; /* the worker seems to send its response in pieces */
	bool closing; /* a scan has closed it */
	bool spared; /* idle, but not a safe moment to close it */
};

#define QUIET_DOUBT_MS 1000 /* an ambiguous connection counts as busy until it is silent this long */

/* Decides whether a request is in flight, and writes the verdict into now. That is so if bytes are
 * unread or unsent, or if the client sent last. A connection whose order of events is unknown, or
 * on which the worker keeps sending, counts as busy until it has been silent for QUIET_DOUBT_MS.
 * before is the previous sample, or NULL. */
void quiet_judge(struct quiet_conn *now, const struct quiet_conn *before);

/* Returns true if no data has arrived yet on a new connection. Its request may still be on its way,
 * which normally takes one round trip. */
bool quiet_is_fresh(const struct quiet_conn *c);

/* Returns true if the client of a connection without a request is hardly about to send one. To close
 * a connection takes a moment, and a request that the client sends within it is lost. Clients that
 * ask again and again pause for about the same time after each answer, so the best moment is soon
 * after an answer, but not at once, because some clients do not pause. Clients that have been silent
 * for long rarely ask. */
bool quiet_is_calm(const struct quiet_conn *c);

/* Which connections without a request a look closes. A worker that ends slowly would take further
 * requests on them, and answer none. Only where pidfd_getfd() is allowed. */
enum quiet_closing {
	CLOSING_NONE,
	CLOSING_CALM, /* those of quiet_is_calm() */
	CLOSING_ALL,
};

/* Looks for requests inside a worker: over all TCP connections that are established, or of which
 * only the peer closed its side, that it or a descendant holds, and that were accepted on one of
 * `ports`. Zeroed is a beginning. */
struct quiet {
	struct quiet_conn *seen; /* the look before, by inode */
	size_t seen_len, seen_cap;
	struct quiet_look *look; /* one that is not finished */
	enum quiet_closing closes; /* the caller may change it between looks */
	/* Connections are closed only if this signal would kill the process that holds them, and
	 * its ancestors up to the worker. 0: they are closed in any case. */
	int signal;
	/* UNIX listeners. Linux does not tell who sent last on their connections, so each one that
	 * the worker holds counts as a request. The caller may change them between looks. */
	const int *unix_fds;
	size_t unix_len;
	bool was_denied; /* the descriptors of some process were unreadable, and are not counted */
	struct cpuwait cpuwait; /* of the worker, sampled only when a connection is due to be closed */
	uint64_t frozen_us; /* when the worker was last frozen (lib/linux/freeze.h); 0 = never */
};

/* Looks. Returns the number of connections with a request inside, 0 = quiet, or a negative errno
 * where that can't be told (no /proc/PID/fd: -EACCES; neither pidfd_getfd() nor inet_diag:
 * -EOPNOTSUPP or what that says; no process: -ESRCH). With very many connections a look takes
 * several calls of 1 to 2 ms: all but the last return the number found so far, and at least 1.
 * *ret_cost_us: what this call cost, in time of the CPU. */
int quiet_look(struct quiet *q, pid_t pid, const uint16_t *ports, size_t ports_len,
    uint64_t *ret_cost_us);
void quiet_done(struct quiet *q);

#endif
