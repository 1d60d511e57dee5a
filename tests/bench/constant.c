/*
 * constant PORT: the least work that a server with epoll can do, as a limit for the real ones.
 * It parses nothing, and answers each read on 127.0.0.1 with the same response.
 */
#include <err.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define EVENTS_MAX 256

static const char response[] = "HTTP/1.1 200 OK\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\n"
                               "Content-Type: text/plain\r\nContent-Length: 6\r\n\r\nhello\n";

static int
open_listener(uint16_t port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;

	a.sin_port = htons(port);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0 ||
	    bind(fd, (struct sockaddr *)&a, sizeof a) < 0 || listen(fd, SOMAXCONN) < 0)
		err(1, "cannot listen on port %d", port);
	return fd;
}

static void
add_to_set(int set, int fd, uint32_t events)
{
	if (fd < 0 ||
	    epoll_ctl(set, EPOLL_CTL_ADD, fd, &(struct epoll_event){events, {.fd = fd}}) < 0)
		err(1, "cannot accept connections");
}

static void
answer_client(int fd)
{
	char request[4096];

	if (recv(fd, request, sizeof request, 0) <= 0 ||
	    send(fd, response, sizeof response - 1, MSG_NOSIGNAL) < 0)
		(void)close(fd);
}

int
main(int argc, char **argv)
{
	struct epoll_event events[EVENTS_MAX];
	int set = epoll_create1(0), listener;

	if (argc != 2)
		errx(64, "usage: constant PORT");
	listener = open_listener((uint16_t)strtoul(argv[1], NULL, 10));
	add_to_set(set, listener, EPOLLIN);
	for (;;) {
		int n = epoll_wait(set, events, EVENTS_MAX, -1);

		for (int i = 0; i < n; i++) {
			if (events[i].data.fd == listener)
				add_to_set(set, accept(listener, NULL, NULL), EPOLLIN | EPOLLET);
			else
				answer_client(events[i].data.fd);
		}
	}
}
