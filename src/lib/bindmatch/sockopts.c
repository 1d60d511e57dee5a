/*
 * sockopts: the options that matter to a listening socket or that its connections inherit. The kernel
 * does not say which ones a program has set, so they are compared with those of a new socket.
 */
#include "lib/bindmatch/sockopts.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

enum copy_rule {
	COPY_ALWAYS,
	COPY_IF_SET, /* writing the default back would turn off what the kernel or brood chose */
	COPY_HALVED, /* the same, and getsockopt() returns twice the value that was set */
};

static const struct option {
	int level, name;
	enum copy_rule rule;
} options[] = {
    {IPPROTO_IP, IP_TOS, COPY_ALWAYS}, /* first, because it also sets SO_PRIORITY */
    {IPPROTO_IP, IP_TTL, COPY_IF_SET},
    {IPPROTO_IP, IP_MINTTL, COPY_ALWAYS},
    {IPPROTO_IP, IP_FREEBIND, COPY_ALWAYS},
    {IPPROTO_IP, IP_MTU_DISCOVER, COPY_ALWAYS},
    {IPPROTO_IP, IP_PKTINFO, COPY_ALWAYS},
    {IPPROTO_IP, IP_RECVERR, COPY_ALWAYS},
    {IPPROTO_IP, IP_RECVTOS, COPY_ALWAYS},
    {IPPROTO_IP, IP_RECVTTL, COPY_ALWAYS},
    {IPPROTO_IPV6, IPV6_TCLASS, COPY_ALWAYS},
    {IPPROTO_IPV6, IPV6_UNICAST_HOPS, COPY_IF_SET},
    {IPPROTO_IPV6, IPV6_MTU_DISCOVER, COPY_ALWAYS},
    {IPPROTO_IPV6, IPV6_RECVPKTINFO, COPY_ALWAYS},
    {IPPROTO_IPV6, IPV6_RECVERR, COPY_ALWAYS},
    {IPPROTO_IPV6, IPV6_RECVTCLASS, COPY_ALWAYS},
    {SOL_SOCKET, SO_BROADCAST, COPY_ALWAYS},
    {SOL_SOCKET, SO_BUSY_POLL, COPY_ALWAYS},
    {SOL_SOCKET, SO_DONTROUTE, COPY_ALWAYS},
    {SOL_SOCKET, SO_KEEPALIVE, COPY_ALWAYS},
    {SOL_SOCKET, SO_LINGER, COPY_ALWAYS},
    {SOL_SOCKET, SO_MARK, COPY_ALWAYS},
    {SOL_SOCKET, SO_MAX_PACING_RATE, COPY_ALWAYS},
    {SOL_SOCKET, SO_OOBINLINE, COPY_ALWAYS},
    {SOL_SOCKET, SO_PASSCRED, COPY_ALWAYS},
    {SOL_SOCKET, SO_PRIORITY, COPY_ALWAYS},
    {SOL_SOCKET, SO_RCVBUF, COPY_HALVED},
    {SOL_SOCKET, SO_RCVLOWAT, COPY_ALWAYS},
    {SOL_SOCKET, SO_RCVTIMEO, COPY_ALWAYS},
    {SOL_SOCKET, SO_SNDBUF, COPY_HALVED},
    {SOL_SOCKET, SO_SNDTIMEO, COPY_ALWAYS},
    {SOL_SOCKET, SO_TIMESTAMP, COPY_ALWAYS},
    {SOL_SOCKET, SO_TIMESTAMPNS, COPY_IF_SET},
    {SOL_SOCKET, SO_ZEROCOPY, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_CONGESTION, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_CORK, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_DEFER_ACCEPT, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_FASTOPEN, COPY_IF_SET},
    {IPPROTO_TCP, TCP_KEEPCNT, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_KEEPIDLE, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_KEEPINTVL, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_LINGER2, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_MAXSEG, COPY_IF_SET},
    {IPPROTO_TCP, TCP_NODELAY, COPY_IF_SET},
    {IPPROTO_TCP, TCP_NOTSENT_LOWAT, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_SAVE_SYN, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_SYNCNT, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_USER_TIMEOUT, COPY_ALWAYS},
    {IPPROTO_TCP, TCP_WINDOW_CLAMP, COPY_IF_SET},
};

static_assert(sizeof(options) / sizeof(*options) == SOCKOPTS_MAX, "each option has a value");

static struct sockopt
read_option(int fd, int level, int name)
{
	struct sockopt v = {.len = sizeof(v.bytes), .bytes = {0}};

	if (getsockopt(fd, level, name, v.bytes, &v.len) != 0)
		v.len = 0;
	return v;
}

static bool
has_value(int fd, const struct option *o, const struct sockopt *v)
{
	const struct sockopt present = read_option(fd, o->level, o->name);

	return present.len == 0 || memcmp(present.bytes, v->bytes, sizeof(v->bytes)) == 0;
}

void
sockopts_read(int fd, struct sockopts *ret)
{
	int fresh = socket(read_option(fd, SOL_SOCKET, SO_DOMAIN).number,
	    read_option(fd, SOL_SOCKET, SO_TYPE).number | SOCK_CLOEXEC,
	    read_option(fd, SOL_SOCKET, SO_PROTOCOL).number);

	for (size_t i = 0; i < SOCKOPTS_MAX; i++) {
		struct sockopt *v = &ret->values[i];

		*v = read_option(fd, options[i].level, options[i].name);
		v->is_default = v->len == 0 || has_value(fresh, &options[i], v);
	}
	if (fresh >= 0)
		(void)close(fresh);
}

void
sockopts_write(const struct sockopts *from, int to, bool reset)
{
	for (size_t i = 0; i < SOCKOPTS_MAX; i++) {
		const struct option *o = &options[i];
		struct sockopt v = from->values[i];

		if (v.len == 0 || (v.is_default && (!reset || o->rule != COPY_ALWAYS)) ||
		    has_value(to, o, &v))
			continue;
		if (o->rule == COPY_HALVED)
			v.number /= 2;
		/* A program cannot have set an option that its master may not set (SO_MARK). */
		(void)setsockopt(to, o->level, o->name, v.bytes, v.len);
	}
}
