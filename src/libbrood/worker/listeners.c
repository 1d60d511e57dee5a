/*
 * listeners: see listeners.h.
 */
#include "worker/listeners.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/units.h"

#define DEFAULT_HOST "127.0.0.1"
#define FIRST_FD     3
#define BACKLOG      4096

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_un local;
};

static int
socket_option(int fd, int name)
{
	int value = -1;
	socklen_t len = sizeof value;

	return getsockopt(fd, SOL_SOCKET, name, &value, &len) == 0 ? value : -1;
}

/* The i-th of the names that colons separate; empty when there are fewer. */
static void
copy_name(const char *names, size_t i, char buf[LISTENERS_NAME_MAX])
{
	size_t len;

	for (; names != NULL && i > 0; i--) {
		names = strchr(names, ':');
		names = names != NULL ? names + 1 : NULL;
	}
	len = names != NULL ? strcspn(names, ":") : 0;
	if (len >= LISTENERS_NAME_MAX)
		len = LISTENERS_NAME_MAX - 1;
	if (len > 0)
		memcpy(buf, names, len);
	buf[len] = '\0';
}

static bool
is_wanted(const char *const *names, const char *name)
{
	for (size_t i = 0; names != NULL && names[i] != NULL; i++) {
		if (strcmp(names[i], name) == 0)
			return true;
	}
	return names == NULL;
}

/* Another pid means that they were meant for our parent, who forgot to take them away. */
bool
listeners_are_ours(void)
{
	const char *text = getenv("LISTEN_PID");
	uint64_t pid;

	if (text == NULL)
		text = getenv("BROOD_PID");
	return text == NULL ||
	       (units_parse_uint(text, 1 << 30, &pid) == 0 && pid == (uint64_t)getpid());
}

int
listeners_given(void)
{
	const char *count = getenv("LISTEN_FDS");
	uint64_t n;

	if (count == NULL || !listeners_are_ours())
		return 0;
	return units_parse_uint(count, LISTENERS_MAX, &n) == 0 ? (int)n : -EINVAL;
}

int
listeners_find_udp(const char *name)
{
	const char *all = getenv("LISTEN_FDNAMES");
	char buf[LISTENERS_NAME_MAX];

	for (int i = 0; i < listeners_given(); i++) {
		copy_name(all, (size_t)i, buf);
		if (socket_option(FIRST_FD + i, SO_PROTOCOL) == IPPROTO_UDP &&
		    (name == NULL || strcmp(buf, name) == 0))
			return FIRST_FD + i;
	}
	return -ENOENT;
}

int
listeners_take(struct listener_set *set, const char *const *names)
{
	const char *all = getenv("LISTEN_FDNAMES");
	int n = listeners_given(), found = 0;

	for (int i = 0; i < n; i++) {
		struct listener *l = &set->at[set->n];
		int fd = FIRST_FD + i;

		if (socket_option(fd, SO_ACCEPTCONN) != 1)
			continue;
		found++;
		*l = (struct listener){.fd = fd, .is_unix = listener_fd_is_unix(fd)};
		l->has_nodelay = listener_fd_has_nodelay(fd);
		copy_name(all, (size_t)i, l->name);
		if (!is_wanted(names, l->name))
			continue;
		/* What the program starts is no worker. */
		(void)fd_set_cloexec(fd, true);
		set->n++;
	}
	if (n > 0 && found == 0 && listeners_find_udp(NULL) < 0)
		return -ENOTSOCK;
	return n < 0 ? n : found;
}

void
listener_close(struct listener *l)
{
	fd_close(&l->fd);
	if (l->path[0] != '\0')
		(void)unlink(l->path);
	l->path[0] = '\0';
}

bool
listener_fd_is_unix(int fd)
{
	return socket_option(fd, SO_DOMAIN) == AF_UNIX;
}

bool
listener_fd_has_nodelay(int fd)
{
	int value = 0;
	socklen_t len = sizeof value;

	return getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &value, &len) == 0 && value != 0;
}

int
listener_port(int fd)
{
	union address a;
	socklen_t len = sizeof a;

	if (getsockname(fd, &a.any, &len) < 0)
		return -1;
	if (a.any.sa_family == AF_INET)
		return ntohs(a.v4.sin_port);
	return a.any.sa_family == AF_INET6 ? ntohs(a.v6.sin6_port) : -1;
}

static int
parse_unix(const char *path, union address *a, socklen_t *ret_len)
{
	size_t len = strlen(path);

	if (len == 0 || len >= sizeof a->local.sun_path)
		return -ENAMETOOLONG;
	a->local.sun_family = AF_UNIX;
	memcpy(a->local.sun_path, path, len + 1);
	*ret_len = sizeof a->local;
	return 0;
}

/* Splits off the port and the brackets; a bare number is a port of the loopback address. */
static int
split_host(const char *text, char host[64], uint64_t *ret_port)
{
	const char *colon = strrchr(text, ':'), *start = text;
	size_t len = colon != NULL ? (size_t)(colon - text) : 0;

	if (units_parse_uint(colon != NULL ? colon + 1 : text, 65535, ret_port) < 0)
		return -EINVAL;
	if (len >= 2 && start[0] == '[' && start[len - 1] == ']') {
		start++;
		len -= 2;
	}
	if (len >= 64)
		return -EINVAL;
	memcpy(host, start, len);
	host[len] = '\0';
	if (len == 0 || strcmp(host, "localhost") == 0)
		strcpy(host, "127.0.0.1");
	return 0;
}

static int
parse_address(const char *text, union address *a, socklen_t *ret_len)
{
	char host[64];
	uint64_t port;

	memset(a, 0, sizeof *a);
	if (strncmp(text, "unix:", 5) == 0)
		return parse_unix(text + 5, a, ret_len);
	if (split_host(text, host, &port) < 0)
		return -EINVAL;
	if (strcmp(host, "*") == 0 || inet_pton(AF_INET6, host, &a->v6.sin6_addr) == 1) {
		a->v6.sin6_family = AF_INET6;
		a->v6.sin6_port = htons((uint16_t)port);
		*ret_len = sizeof a->v6;
	} else if (inet_pton(AF_INET, host, &a->v4.sin_addr) == 1) {
		a->v4.sin_family = AF_INET;
		a->v4.sin_port = htons((uint16_t)port);
		*ret_len = sizeof a->v4;
	} else {
		return -EINVAL;
	}
	return 0;
}

/* A socket file that nobody answers on is left from an earlier run; anything else stays. */
static void
remove_stale(const struct sockaddr_un *local, socklen_t len)
{
	struct stat st;
	int fd;

	if (lstat(local->sun_path, &st) < 0 || !S_ISSOCK(st.st_mode))
		return;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	if (connect(fd, (const struct sockaddr *)local, len) < 0 && errno == ECONNREFUSED)
		(void)unlink(local->sun_path);
	close(fd);
}

/* With SO_REUSEADDR a second program could take a UDP port. */
static int
open_address(union address *a, socklen_t len, int type)
{
	int one = 1, zero = 0, fd, e;

	fd = socket(a->any.sa_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	if (a->any.sa_family == AF_UNIX)
		remove_stale(&a->local, len);
	else if (type == SOCK_STREAM)
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
	if (a->any.sa_family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &zero, sizeof zero);
	if (bind(fd, &a->any, len) == 0)
		return fd;
	e = -errno;
	close(fd);
	return e;
}

/* What was bound, with the port that the kernel chose for port 0. */
static void
name_address(int fd, const char *asked, char buf[LISTENERS_NAME_MAX])
{
	union address a;
	socklen_t len = sizeof a;
	char host[INET6_ADDRSTRLEN];

	snprintf(buf, LISTENERS_NAME_MAX, "%s", asked);
	if (getsockname(fd, &a.any, &len) < 0)
		return;
	if (a.any.sa_family == AF_INET &&
	    inet_ntop(AF_INET, &a.v4.sin_addr, host, sizeof host) != NULL)
		snprintf(buf, LISTENERS_NAME_MAX, "%s:%u", host, ntohs(a.v4.sin_port));
	else if (a.any.sa_family == AF_INET6 &&
	         inet_ntop(AF_INET6, &a.v6.sin6_addr, host, sizeof host) != NULL)
		snprintf(buf, LISTENERS_NAME_MAX, "[%s]:%u", host, ntohs(a.v6.sin6_port));
}

/* Without IPv6 every address is every IPv4 address. */
static int
open_any(const char *text, union address *a, socklen_t len, int type)
{
	int fd = open_address(a, len, type);
	in_port_t port = a->v6.sin6_port;

	if (fd != -EAFNOSUPPORT || strncmp(text, "*:", 2) != 0)
		return fd;
	memset(a, 0, sizeof *a);
	a->v4.sin_family = AF_INET;
	a->v4.sin_port = port;
	return open_address(a, sizeof a->v4, type);
}

int
listeners_bind_udp(const char *address)
{
	union address a;
	socklen_t len;
	int r = parse_address(address, &a, &len);

	if (r == 0 && a.any.sa_family == AF_UNIX)
		r = -EINVAL;
	return r == 0 ? open_any(address, &a, len, SOCK_DGRAM) : r;
}

int
listeners_write_address(char buf[LISTENERS_ADDRESS_MAX], const char *host, int port)
{
	bool is_v6;
	int n;

	if (host == NULL)
		host = DEFAULT_HOST;
	is_v6 = strchr(host, ':') != NULL && host[0] != '[';
	if (port < 0 || port > 65535)
		return -EINVAL;
	n = snprintf(buf, LISTENERS_ADDRESS_MAX, is_v6 ? "[%s]:%d" : "%s:%d", host, port);
	return n < LISTENERS_ADDRESS_MAX ? 0 : -EINVAL;
}

int
listeners_bind(struct listener_set *set, const char *address)
{
	struct listener *l = &set->at[set->n];
	union address a;
	socklen_t len;
	int r;

	if (set->n == LISTENERS_MAX)
		return -E2BIG;
	r = parse_address(address, &a, &len);
	if (r < 0)
		return r;
	r = open_any(address, &a, len, SOCK_STREAM);
	if (r < 0)
		return r;
	*l = (struct listener){.fd = r, .is_own = true, .is_unix = a.any.sa_family == AF_UNIX};
	if (l->is_unix)
		memcpy(l->path, a.local.sun_path, sizeof l->path);
	else
		l->has_nodelay = setsockopt(r, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0;
	name_address(l->fd, address, l->name);
	set->n++;
	return set->defers_listen ? 0 : listener_listen(l);
}

int
listener_listen(const struct listener *l)
{
	return listen(l->fd, BACKLOG) == 0 ? 0 : -errno;
}

static bool
covers_host(const union address *offer, const union address *own)
{
	if (offer->any.sa_family == AF_INET6)
		return IN6_IS_ADDR_UNSPECIFIED(&offer->v6.sin6_addr) ||
		       (own->any.sa_family == AF_INET6 &&
		           IN6_ARE_ADDR_EQUAL(&offer->v6.sin6_addr, &own->v6.sin6_addr));
	return own->any.sa_family == AF_INET &&
	       (offer->v4.sin_addr.s_addr == htonl(INADDR_ANY) ||
	           offer->v4.sin_addr.s_addr == own->v4.sin_addr.s_addr);
}

bool
listeners_decline_offer(const char *address)
{
	union address own, offer = {};
	socklen_t own_len, len = sizeof offer;

	if (getenv("BROOD_OFFER") == NULL || listeners_given() != 1 ||
	    parse_address(address, &own, &own_len) < 0 || getsockname(FIRST_FD, &offer.any, &len) < 0)
		return false;
	/* The port has the same place in IPv4 and IPv6 addresses. */
	if (own.any.sa_family != AF_UNIX &&
	    (own.v4.sin_port == 0 || (own.v4.sin_port == offer.v4.sin_port && covers_host(&offer, &own))))
		return false;
	(void)fd_set_cloexec(FIRST_FD, true);
	return true;
}
