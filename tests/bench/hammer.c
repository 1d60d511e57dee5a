/*
 * hammer: how many requests a second a server of one core can answer.
 *
 *   hammer PORT PATH CONNECTIONS SECONDS	prints how many requests were answered, and how
 *							many a second
 *
 * Each connection to 127.0.0.1 is kept and asks again as soon as it has a whole answer. The client has
 * to be cheaper than the server, or it measures itself: wrk changes its epoll set twice for each
 * request, and one core of it is busy before a fast server is. This one makes two system calls for a
 * request, and a part of a third. It measures no latency; bench/load does.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define CONNECTIONS_MAX 1024

struct client {
	int fd;
	long left; /* bytes of the answer that are still to come */
};

static struct client clients[CONNECTIONS_MAX];
static char request[512];
static size_t request_len;

static void
die(const char *what)
{
	(void)fprintf(
	    stderr, "hammer: %s: %s\n", what, errno != 0 ? strerror(errno) : "unexpected");
	exit(1);
}

static double
now_s(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void
ask(const struct client *c)
{
	if (send(c->fd, request, request_len, MSG_NOSIGNAL) != (ssize_t)request_len)
		die("send");
}

/* h2o is measured with a redirect. */
static bool
has_good_status(const char *head)
{
	return memcmp(head, "HTTP/1.1 200", 12) == 0 || memcmp(head, "HTTP/1.1 302", 12) == 0;
}

/* How much of the answer is behind the first n bytes, which hold the whole head. */
static long
rest_of_answer(const char *data, size_t n)
{
	static const char length[] = "\r\nContent-Length: ", end[] = "\r\n\r\n";
	const char *body = memmem(data, n, end, sizeof end - 1);
	const char *value = memmem(data, n, length, sizeof length - 1);

	errno = 0;
	if (body == NULL || value == NULL || value > body || !has_good_status(data))
		die("the answer");
	body += sizeof end - 1;
	return strtol(value + sizeof length - 1, NULL, 10) - (data + n - body);
}

/* Returns how many answers are complete: 0 or 1. */
static int
take(struct client *c)
{
	char data[16384];
	ssize_t n = recv(c->fd, data, sizeof data, 0);

	if (n <= 0)
		die("recv");
	c->left = c->left > 0 ? c->left - n : rest_of_answer(data, (size_t)n);
	if (c->left > 0)
		return 0;
	ask(c);
	return 1;
}

static void
open_client(struct client *c, int epoll_fd, const struct sockaddr_in *to)
{
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};

	c->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (c->fd < 0 || connect(c->fd, (const struct sockaddr *)to, sizeof *to) < 0 ||
	    epoll_ctl(epoll_fd, EPOLL_CTL_ADD, c->fd, &e) < 0)
		die("connect");
	ask(c);
}

static void
hammer(int epoll_fd, double seconds)
{
	struct epoll_event events[256];
	double began_s = now_s(), at_s = began_s;
	unsigned long answers = 0;

	while (at_s < began_s + seconds) {
		int n = epoll_wait(epoll_fd, events, 256, 1000);

		for (int i = 0; i < n; i++)
			answers += (unsigned long)take(events[i].data.ptr);
		at_s = now_s();
	}
	printf("%lu %.0f\n", answers, (double)answers / (at_s - began_s));
}

int
main(int argc, char **argv)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int n = argc == 5 ? atoi(argv[3]) : 0, epoll_fd = epoll_create1(EPOLL_CLOEXEC);

	if (n < 1 || n > CONNECTIONS_MAX || epoll_fd < 0) {
		(void)fputs("usage: hammer PORT PATH CONNECTIONS SECONDS\n", stderr);
		return 64;
	}
	to.sin_port = htons((uint16_t)atoi(argv[1]));
	request_len = (size_t)snprintf(request, sizeof request,
	    "GET %.400s HTTP/1.1\r\nHost: 127.0.0.1:%s\r\n\r\n", argv[2], argv[1]);
	for (int i = 0; i < n; i++)
		open_client(&clients[i], epoll_fd, &to);
	hammer(epoll_fd, atof(argv[4]));
	return 0;
}
