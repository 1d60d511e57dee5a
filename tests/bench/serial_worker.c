/*
 * serial_worker: the least program that is a server: it accepts a connection, answers one request on it, closes it,
 * and accepts the next, as sync workers of gunicorn or unicorn do.
 *
 * It serves descriptor 3, which a master gives it. GET / is answered with its pid; GET /block?ms=N sleeps first, and
 * GET /cpu?ms=N computes.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "block.h"

#define LISTENER    3
#define REQUEST_MAX 2048

/* Returns true if a request has come whole. */
static bool
receive(int fd, char request[REQUEST_MAX])
{
	size_t len = 0;
	ssize_t n = 1;

	request[0] = '\0';
	while (n > 0 && len < REQUEST_MAX - 1 && !strstr(request, "\r\n\r\n")) {
		n = recv(fd, request + len, REQUEST_MAX - 1 - len, 0);
		len += n > 0 ? (size_t)n : 0;
		request[len] = '\0';
	}
	return strstr(request, "\r\n\r\n") != NULL;
}

static void
serve(int fd)
{
	char request[REQUEST_MAX], answer[128], body[16];
	int n = snprintf(body, sizeof(body), "%d\n", (int)getpid());

	if (receive(fd, request)) {
		block_if_asked(request);
		n = snprintf(answer, sizeof(answer),
		    "HTTP/1.1 200 OK\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", n,
		    body);
		(void)send(fd, answer, (size_t)n, MSG_NOSIGNAL);
	}
	close(fd);
}

int
main(void)
{
	for (;;) {
		int fd = accept4(LISTENER, NULL, NULL, SOCK_CLOEXEC);

		if (fd >= 0)
			serve(fd);
		else if (errno != EINTR && errno != ECONNABORTED)
			break;
	}
	perror("serial_worker: accept");
	return 1;
}
