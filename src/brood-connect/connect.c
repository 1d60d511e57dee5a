/*
 * brood-connect.so: marks the connections that a worker makes to its app's ports (lib/util/ownmark.h).
 * BROOD_OWN_PORTS lists the mark and then the ports, separated by commas.
 *
 * A seccomp filter could trap connect() in any program, but it can never be removed: every outgoing connection
 * would wait for the keeper, and fail without it.
 *
 * The module is loaded into programs that did not ask for it. It therefore wraps only connect(), never makes
 * that fail, and removes itself from the environment once it is past the wrappers.
 */
#include <dlfcn.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/cmdline/classify.h"
#include "lib/util/ownmark.h"

#define VARIABLE       "BROOD_OWN_PORTS"
#define PORTS_MAX      256 /* each generation lists its own */
#define UNSET_MSS      536 /* what TCP_MAXSEG reads as until a program sets it */
#define EXPORT(symbol) __asm__(#symbol) __attribute__((visibility("default")))

/* Before glibc 2.34, only programs that link libdl have it. */
#pragma weak dlsym

int marking_connect(int fd, const struct sockaddr *to, socklen_t len) EXPORT(connect);
const char *allow_link_order(void) EXPORT(__asan_default_options);

static int (*next_connect)(int, const struct sockaddr *, socklen_t);
static uint16_t mark, ports[PORTS_MAX];

/* Without this option, AddressSanitizer exits if a library is loaded before its own. */
const char *
allow_link_order(void)
{
	return "verify_asan_link_order=0";
}

/* Returns 0 at the end of the list. Newer headers turn strtoul() into a symbol that older libraries lack. */
static uint16_t
read_number(const char **text)
{
	unsigned n = 0;

	for (; **text >= '0' && **text <= '9'; ++*text)
		n = 10 * n + (unsigned)(**text - '0');
	*text += **text == ',';
	return (uint16_t)n;
}

static bool
is_wrapper(void)
{
	/* Some wrappers are scripts, such as bundle. The kernel puts argv[1], or the environment, after argv[0]. */
	const char *script = program_invocation_name + strlen(program_invocation_name) + 1;
	enum program_kind kind = classify_program(program_invocation_name);

	return kind == PROGRAM_SHELL || kind == PROGRAM_WRAPPER ||
	       (kind == PROGRAM_NODE && getenv("BROOD_NODE_WRAPPED")) ||
	       (!strchr(script, '=') && classify_program(script) == PROGRAM_WRAPPER);
}

/* Removes this module, and one separator, from LD_PRELOAD. */
static void
leave_preload_list(void)
{
	char *list = getenv("LD_PRELOAD");
	char *begin = list ? strstr(list, "/" OWNMARK_MODULE) : NULL, *end;
	size_t rest;

	if (!begin)
		return;
	end = begin + strcspn(begin, ": ");
	while (begin > list && *begin != ':' && *begin != ' ')
		begin--;
	if (begin == list && *end == '\0') {
		(void)unsetenv("LD_PRELOAD");
		return;
	}
	end += begin == list;
	rest = strlen(end);
	memmove(begin, end, rest);
	memset(begin + rest, 0, (size_t)(end - begin));
}

__attribute__((constructor)) static void
load_ports(void)
{
	const char *text = getenv(VARIABLE);
	int saved = errno;

	if (dlsym)
		*(void **)(void *)&next_connect = dlsym(RTLD_NEXT, "connect");
	mark = text ? read_number(&text) : 0;
	for (size_t i = 0; text && i < PORTS_MAX; i++)
		ports[i] = htons(read_number(&text));
	if (!is_wrapper()) {
		(void)unsetenv(VARIABLE);
		leave_preload_list();
	}
	errno = saved;
}

/* The host does not matter: the route to another machine has a smaller segment size than any mark. */
static bool
is_own_port(const struct sockaddr *to, socklen_t len)
{
	struct sockaddr_in head; /* IPv6 has the port at the same offset */

	if (!to || len < sizeof(head) || (to->sa_family != AF_INET && to->sa_family != AF_INET6))
		return false;
	memcpy(&head, to, sizeof(head));
	for (size_t i = 0; i < PORTS_MAX && ports[i] != 0; i++)
		if (ports[i] == head.sin_port)
			return true;
	return false;
}

static void
mark_socket(int fd)
{
	const int value[OWNMARK_OPTION_BYTES / sizeof(int)] = {mark};
	int saved = errno, mss = 0;
	socklen_t len = sizeof(mss);

	if (getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &mss, &len) == 0 && mss == UNSET_MSS)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, value, sizeof(value));
	errno = saved;
}

int
marking_connect(int fd, const struct sockaddr *to, socklen_t len)
{
	if (is_own_port(to, len))
		mark_socket(fd);
	return next_connect ? next_connect(fd, to, len) : (int)syscall(SYS_connect, fd, to, len);
}
