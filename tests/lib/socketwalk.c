/*
 * socketwalk: makes seeded random sequences of socket calls and writes down what they return. Run on
 * its own and under brood, it has to write the same transcript.
 *
 *	socketwalk PROFILE FIRST_SEED SEEDS PORT PORT PORT > TRANSCRIPT
 *
 * The sequences avoid only the differences that brood.conf(5) lists under PROGRAMS THAT BIND. Each
 * is marked "Difference" below. PROFILE is seccomp, module or static (a program in a container
 * that cannot load the module), and says which apply.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SLOTS       6
#define STEPS       60
#define DEADLINE_MS 20000
#define LENGTH(a)   (sizeof(a) / sizeof(*(a)))

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

static const struct option {
	const char *text;
	int level, name, value;
	bool is_trapped; /* Difference: static programs keep other options only after listen(). */
	bool
	    is_sticky; /* Difference: reads back as brood or an earlier socket set it, until it is set. */
} options[] = {
    {"SO_KEEPALIVE", SOL_SOCKET, SO_KEEPALIVE, 1, false, false},
    {"SO_OOBINLINE", SOL_SOCKET, SO_OOBINLINE, 1, false, false},
    {"SO_RCVLOWAT", SOL_SOCKET, SO_RCVLOWAT, 3, false, false},
    {"SO_RCVBUF", SOL_SOCKET, SO_RCVBUF, 40000, false, true},
    {"SO_SNDBUF", SOL_SOCKET, SO_SNDBUF, 50000, false, true},
    {"TCP_NODELAY", IPPROTO_TCP, TCP_NODELAY, 1, false, true},
    {"TCP_KEEPIDLE", IPPROTO_TCP, TCP_KEEPIDLE, 30, false, false},
    {"TCP_KEEPCNT", IPPROTO_TCP, TCP_KEEPCNT, 3, false, false},
    {"TCP_USER_TIMEOUT", IPPROTO_TCP, TCP_USER_TIMEOUT, 90000, false, false},
    {"TCP_MAXSEG", IPPROTO_TCP, TCP_MAXSEG, 1200, true, true},
    {"TCP_DEFER_ACCEPT", IPPROTO_TCP, TCP_DEFER_ACCEPT, 1, true, false},
    {"IP_FREEBIND", IPPROTO_IP, IP_FREEBIND, 1, true, false},
};

static const struct place {
	int family;
	const char *host, *client_host;
	int port; /* an index into ports; -1 = any port */
} places[] = {
    {AF_INET, "127.0.0.1", "127.0.0.1", 0},
    {AF_INET, "0.0.0.0", "127.0.0.1", 1},
    {AF_INET, "127.0.0.1", "127.0.0.1", -1},
    {AF_INET6, "::1", "::1", 0},
    {AF_INET6, "::", "::1", 2},
    {AF_INET6, "::1", "::1", -1},
};

struct sock {
	int family;
	const struct place *place; /* NULL until it is bound */
	bool listens;
	unsigned options_set;
};

/* A descriptor. Duplicates share their struct sock. */
static struct slot {
	int fd;
	struct sock *sock; /* NULL = unused */
	bool is_watched;
} slots[SLOTS];

static struct sock socks[STEPS];
static unsigned socks_len;
static uint16_t ports[3];
static bool is_static, is_module, has_ipv6;
static uint64_t state;
static int epoll_fd;

static unsigned
pick(size_t n)
{
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (unsigned)((state >> 33) % n);
}

static bool
note(const char *call, int result)
{
	printf(" %s=%s", call, result < 0 ? strerror(errno) : "ok");
	return result >= 0;
}

static socklen_t
make_address(int family, const char *host, uint16_t port, union address *ret)
{
	memset(ret, 0, sizeof(*ret));
	ret->any.sa_family = (sa_family_t)family;
	ret->v4.sin_port = htons(port);
	(void)inet_pton(family, host,
	    family == AF_INET ? (void *)&ret->v4.sin_addr : (void *)&ret->v6.sin6_addr);
	return family == AF_INET ? sizeof(ret->v4) : sizeof(ret->v6);
}

static void
print_address(const union address *a, socklen_t len)
{
	uint16_t port = ntohs(a->v4.sin_port);
	char host[INET6_ADDRSTRLEN] = "?";
	size_t i = 0;

	(void)inet_ntop(a->any.sa_family,
	    a->any.sa_family == AF_INET ? (const void *)&a->v4.sin_addr
	                                : (const void *)&a->v6.sin6_addr,
	    host, sizeof(host));
	while (i < LENGTH(ports) && ports[i] != port)
		i++;
	printf(" %s/%u:%c", host, (unsigned)len, port == 0 ? '0' : "ABC*"[i]);
}

static uint16_t
port_of(int fd)
{
	union address a = {};
	socklen_t len = sizeof(a);

	(void)getsockname(fd, &a.any, &len);
	return ntohs(a.v4.sin_port);
}

static void
do_inspect(struct slot *s)
{
	union address a = {};
	socklen_t len = sizeof(a);

	if (note("getsockname", getsockname(s->fd, &a.any, &len)))
		print_address(&a, len);
	printf(" nonblock=%d cloexec=%d", (fcntl(s->fd, F_GETFL) & O_NONBLOCK) != 0,
	    fcntl(s->fd, F_GETFD) & FD_CLOEXEC);
	for (size_t i = 0; i < LENGTH(options); i++) {
		int value = -1;

		if (options[i].is_sticky && !(s->sock->options_set >> i & 1))
			continue;
		len = sizeof(value);
		(void)getsockopt(s->fd, options[i].level, options[i].name, &value, &len);
		printf(" %s=%d", options[i].text, value);
	}
}

static void
do_socket(struct slot *s)
{
	int family = pick(3) == 0 && has_ipv6 ? AF_INET6 : AF_INET, one = 1;
	int flags = pick(2) ? SOCK_NONBLOCK : 0;

	flags |= pick(2) ? SOCK_CLOEXEC : 0;
	*s = (struct slot){socket(family, SOCK_STREAM | flags, 0), &socks[socks_len++], false};
	*s->sock = (struct sock){.family = family};
	note("socket", s->fd);
	if (pick(2))
		note(
		    "SO_REUSEADDR", setsockopt(s->fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)));
}

static void
do_setsockopt(struct slot *s)
{
	unsigned i = pick(LENGTH(options));
	const struct option *o = &options[i];

	if (is_static && !o->is_trapped && !s->sock->listens)
		return;
	if (note(o->text, setsockopt(s->fd, o->level, o->name, &o->value, sizeof(o->value))))
		s->sock->options_set |= 1U << i;
}

static void
do_epoll_ctl(struct slot *s)
{
	static const int ops[] = {EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_DEL};
	struct epoll_event ev = {EPOLLIN, {.u64 = (uint64_t)(s - slots)}};
	int op = ops[pick(LENGTH(ops))];

	/* Difference: a static program's socket is not shared if it is in an epoll set this early. */
	if (is_static && !s->sock->listens)
		return;
	if (note("epoll_ctl", epoll_ctl(epoll_fd, op, s->fd, &ev)))
		s->is_watched = op != EPOLL_CTL_DEL;
}

static void
do_dup(struct slot *s)
{
	struct slot *to = &slots[pick(SLOTS)];

	if (to->sock)
		return;
	*to = (struct slot){fcntl(s->fd, pick(2) ? F_DUPFD : F_DUPFD_CLOEXEC, 0), s->sock, false};
	note("dup", to->fd);
}

static void
do_bind(struct slot *s)
{
	const struct place *p = &places[pick(3) + (s->sock->family == AF_INET6 ? 3 : 0)];
	union address a;
	socklen_t len = make_address(p->family, p->host, p->port < 0 ? 0 : ports[p->port], &a);

	/* Difference: with the module, SO_REUSEADDR does not let two sockets bind one address. */
	for (size_t i = 0; is_module && i < SLOTS; i++)
		if (slots[i].sock && slots[i].sock->place == p && !slots[i].sock->listens)
			return;
	printf(" %s:%d", p->host, p->port);
	if (note("bind", bind(s->fd, &a.any, len)))
		s->sock->place = p;
}

static void
do_listen(struct slot *s)
{
	if (s->sock->place && note("listen", listen(s->fd, 8)))
		s->sock->listens = true;
}

/* Prints the descriptors of the socket for which epoll reports a connection. */
static void
print_events(const struct sock *sock)
{
	struct epoll_event events[SLOTS];
	int n = epoll_wait(epoll_fd, events, SLOTS, 0);
	unsigned ready = 0;

	for (int i = 0; i < n; i++)
		if (slots[events[i].data.u64].sock == sock && (events[i].events & EPOLLIN))
			ready |= 1U << events[i].data.u64;
	printf(" epoll=%#x", ready);
}

/* Connects, and accepts that connection. It ends with a reset, which leaves no TIME_WAIT behind. */
static void
do_accept(struct slot *s)
{
	const struct linger reset = {1, 0};
	struct pollfd p = {.fd = s->fd, .events = POLLIN};
	union address a;
	socklen_t len;
	int client, fd = -1;

	if (!s->sock->listens)
		return;
	client = socket(s->sock->family, SOCK_STREAM, 0);
	len = make_address(s->sock->family, s->sock->place->client_host, port_of(s->fd), &a);
	if (note("connect", connect(client, &a.any, len)) && write(client, "hello", 5) == 5 &&
	    poll(&p, 1, DEADLINE_MS) == 1) {
		print_events(s->sock);
		len = sizeof(a);
		fd = accept(s->fd, &a.any, &len);
		if (note("accept", fd)) {
			printf(" same_client=%d", ntohs(a.v4.sin_port) == port_of(client));
			a.v4.sin_port = 0;
			print_address(&a, len);
		}
	}
	(void)setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	(void)close(client);
	if (fd >= 0)
		(void)close(fd);
}

/* Difference: a child that is forked before listen() keeps the socket as it was, so this one is over
 * before the sequence continues. */
static void
do_fork(struct slot *s)
{
	int status = 0;
	pid_t child;

	(void)fflush(stdout);
	child = fork();
	if (child == 0) {
		do_inspect(s);
		do_accept(s);
		(void)fflush(stdout);
		_exit(0);
	}
	if (note("fork", child) && waitpid(child, &status, 0) == child)
		printf(" status=%d", status);
}

static void
do_close(struct slot *s)
{
	/* Difference: close() does not take a listening socket out of an epoll set. */
	if (s->is_watched)
		note("unwatch", epoll_ctl(epoll_fd, EPOLL_CTL_DEL, s->fd, NULL));
	note("close", close(s->fd));
	s->sock = NULL;
}

static void
walk(unsigned seed)
{
	static void (*const steps[])(struct slot *) = {do_setsockopt, do_setsockopt, do_epoll_ctl,
	    do_epoll_ctl, do_dup, do_bind, do_bind, do_bind, do_listen, do_listen, do_listen,
	    do_accept, do_accept, do_inspect, do_fork, do_close};

	state = seed;
	socks_len = 0;
	for (unsigned step = 0; step < STEPS; step++) {
		struct slot *s = &slots[pick(pick(2) ? 2 : SLOTS)];

		printf("seed %u step %u slot %d:", seed, step, (int)(s - slots));
		if (s->sock)
			steps[pick(LENGTH(steps))](s);
		else
			do_socket(s);
		printf("\n");
	}
	for (struct slot *s = slots; s < slots + SLOTS; s++) {
		if (!s->sock)
			continue;
		printf("seed %u end slot %d:", seed, (int)(s - slots));
		do_inspect(s);
		do_accept(s);
		do_close(s);
		printf("\n");
	}
}

int
main(int argc, char **argv)
{
	union address a;
	socklen_t len = make_address(AF_INET6, "::1", 0, &a);
	unsigned first, seeds;
	int fd;

	if (argc != 7)
		return 64;
	is_static = strcmp(argv[1], "static") == 0;
	is_module = strcmp(argv[1], "module") == 0;
	first = (unsigned)strtoul(argv[2], NULL, 10);
	seeds = (unsigned)strtoul(argv[3], NULL, 10);
	for (size_t i = 0; i < LENGTH(ports); i++)
		ports[i] = (uint16_t)strtoul(argv[4 + i], NULL, 10);
	fd = socket(AF_INET6, SOCK_STREAM, 0);
	has_ipv6 = fd >= 0 && bind(fd, &a.any, len) == 0;
	if (fd >= 0)
		(void)close(fd);
	epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	for (unsigned seed = first; seed < first + seeds; seed++)
		walk(seed);
	printf("done\n");
	return 0;
}
