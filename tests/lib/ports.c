#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "ports.h"

/* Ports below the range that the kernel uses for outgoing connections. */
#define FIRST_PORT 12000
#define PORTS      20000
/* Claims older than this are from killed tests and are ignored. */
#define CLAIM_S 3600

/* With `reuse` set to 1, connections in TIME_WAIT do not count. SO_REUSEPORT stays off, so that the
 * socket never joins a group of listeners. */
static bool
can_listen(int family, int port, int reuse)
{
	struct sockaddr_in in4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
	struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
	const struct sockaddr *sa = (const struct sockaddr *)&in4;
	socklen_t len = sizeof(in4);
	int on = 1, fd, rc;

	if (family == AF_INET6) {
		sa = (const struct sockaddr *)&in6;
		len = sizeof(in6);
	}
	fd = socket(family, SOCK_STREAM, 0);
	if (fd < 0)
		return true; /* a machine without that family has nobody listening on it */
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse));
	if (family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	rc = bind(fd, sa, len);
	if (rc == 0)
		rc = listen(fd, 1);
	(void)close(fd);
	return rc == 0;
}

bool
port_is_free(int port)
{
	return can_listen(AF_INET, port, 1) && can_listen(AF_INET6, port, 1);
}

/* The directory that claims the port; 0: the one around all of them. */
static void
claim_path(int port, char *path, size_t size)
{
	const char *tmp = getenv("TMPDIR");
	int n =
	    snprintf(path, size, "%s/brood-ports-%ld", tmp && *tmp ? tmp : "/tmp", (long)getuid());

	if (port > 0 && n > 0 && (size_t)n < size)
		(void)snprintf(path + n, size - (size_t)n, "/%d", port);
}

static bool
claim(const char *path)
{
	struct stat st;

	if (mkdir(path, 0777) == 0)
		return true;
	return errno == EEXIST && stat(path, &st) == 0 && time(NULL) - st.st_mtime > CLAIM_S &&
	       rmdir(path) == 0 && mkdir(path, 0777) == 0;
}

int
port_claim(void)
{
	char path[4096];
	unsigned number;
	int port;

	claim_path(0, path, sizeof(path));
	(void)mkdir(path, 0777);
	for (int i = 0; i < 200; i++) {
		if (getrandom(&number, sizeof(number), 0) != sizeof(number))
			break;
		port = FIRST_PORT + (int)(number % PORTS);
		claim_path(port, path, sizeof(path));
		if (!claim(path))
			continue;
		if (can_listen(AF_INET, port, 0) && can_listen(AF_INET6, port, 0))
			return port;
		port_release(port);
	}
	(void)fprintf(stderr, "no free port\n");
	return 0;
}

void
port_release(int port)
{
	char path[4096];

	claim_path(port, path, sizeof(path));
	(void)rmdir(path);
}
