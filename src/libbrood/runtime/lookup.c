/*
 * lookup: brood_lookup(), the addresses of a host. getaddrinfo() blocks and needs a deep stack, so it
 * runs in the pool. An address in digits needs no look-up and is answered at once.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/util/mem.h"
#include "runtime/leavable.h"
#include "runtime/task.h"

struct lookup {
	char *host;
	struct addrinfo *found;
};

static void
free_lookup(void *arg)
{
	struct lookup *l = arg;

	if (l->found != NULL)
		freeaddrinfo(l->found);
	mem_free(l->host);
	mem_free(l);
}

static int
errno_of(int error)
{
	switch (error) {
	case 0:
		return 0;
	case EAI_AGAIN:
		return -EAGAIN;
	case EAI_MEMORY:
		return -ENOMEM;
	case EAI_SYSTEM:
		return errno != 0 ? -errno : -EIO;
	case EAI_FAIL:
		return -EIO;
	default: /* EAI_NONAME, and EAI_NODATA where there is one */
		return -ENOENT;
	}
}

/* SOCK_STREAM: without a type each address would come once for every type. */
static int
look_up_in_pool(void *arg)
{
	const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
	struct lookup *l = arg;

	errno = 0;
	return errno_of(getaddrinfo(l->host, NULL, &hints, &l->found));
}

static void
set_port(struct sockaddr_storage *a, int port)
{
	if (a->ss_family == AF_INET)
		((struct sockaddr_in *)a)->sin_port = htons((uint16_t)port);
	else
		((struct sockaddr_in6 *)a)->sin6_port = htons((uint16_t)port);
}

static bool
read_digits(const char *host, struct sockaddr_storage *ret)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
	bool is_v4 = inet_pton(AF_INET, host, &v4.sin_addr) == 1;

	if (!is_v4 && inet_pton(AF_INET6, host, &v6.sin6_addr) != 1)
		return false;
	memset(ret, 0, sizeof *ret);
	if (is_v4)
		memcpy(ret, &v4, sizeof v4);
	else
		memcpy(ret, &v6, sizeof v6);
	return true;
}

static int
copy_found(const struct addrinfo *found, struct sockaddr_storage *ret, size_t n)
{
	size_t i = 0;

	for (; found != NULL && i < n; found = found->ai_next) {
		if (found->ai_family != AF_INET && found->ai_family != AF_INET6)
			continue;
		memset(&ret[i], 0, sizeof ret[i]);
		memcpy(&ret[i++], found->ai_addr, found->ai_addrlen);
	}
	return i > 0 ? (int)i : -ENOENT;
}

static int
look_up(const char *host, struct sockaddr_storage *ret, size_t n)
{
	struct lookup *l = mem_calloc(1, sizeof *l);
	int r, result = 0;

	if (l != NULL)
		l->host = mem_strdup(host);
	if (l == NULL || l->host == NULL) {
		mem_free(l);
		return -ENOMEM;
	}
	r = leavable_wait(look_up_in_pool, free_lookup, l, &result);
	if (r < 0)
		return r;
	if (result == 0)
		result = copy_found(l->found, ret, n);
	free_lookup(l);
	return result;
}

int
brood_lookup(const char *host, int port, struct sockaddr_storage *ret_addrs, size_t n)
{
	IN_LIBRARY;
	struct brood_task *t;
	int r = task_begin_wait(&t);

	if (r < 0)
		return r;
	if (*host == '\0' || port < 0 || port > 65535 || n == 0)
		return -EINVAL;
	r = read_digits(host, ret_addrs) ? 1 : look_up(host, ret_addrs, n);
	for (int i = 0; i < r; i++)
		set_port(&ret_addrs[i], port);
	return r;
}
