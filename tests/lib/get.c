/*
 * get: asks 127.0.0.1 for a page by HTTP/1.0 and prints the answer's body. It starts in a fifth of
 * the time that curl needs, and tests ask thousands of times.
 *
 *	get [-s ADDRESS] [-t SECONDS] PORT PATH
 *
 * -s is the address that the connection comes from; -t is the deadline of all of it (30). The exit
 * code is 0 for any whole answer, whatever its status, and else that of curl: 7 could not connect,
 * 18 the body ended early, 28 too late, 45 the address is not ours, 52 no answer, 56 reset.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static long long deadline_ms;

static long long
now_ms(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts);
	return ts.tv_sec * 1000LL + ts.tv_nsec / 1000000;
}

static int
fail(int code, const char *text)
{
	(void)fprintf(stderr, "get: (%d) %s\n", code, text);
	return code;
}

/* Waits until the socket is ready for the events. False: the deadline has passed. */
static bool
wait_for(int fd, short events)
{
	struct pollfd p = {.fd = fd, .events = events};
	long long left;

	while ((left = deadline_ms - now_ms()) > 0)
		if (poll(&p, 1, (int)left) > 0)
			return true;
	return false;
}

/* Returns 0, or an exit code. */
static int
connect_to(int fd, const char *source, int port)
{
	struct sockaddr_in sa = {.sin_family = AF_INET};
	int error = 0;
	socklen_t len = sizeof(error);

	if (source && (inet_pton(AF_INET, source, &sa.sin_addr) != 1 ||
	                  bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0))
		return fail(45, source);
	sa.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	sa.sin_port = htons((uint16_t)port);
	if (connect(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0 && errno != EINPROGRESS)
		return fail(7, strerror(errno));
	if (!wait_for(fd, POLLOUT))
		return fail(28, "no connection in time");
	(void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
	return error ? fail(7, strerror(error)) : 0;
}

/* The length that the head promises, or -1: until the connection ends. */
static long
promised_length(const char *head, const char *end)
{
	static const char name[] = "\r\nContent-Length:";

	for (; head < end; head++)
		if (strncasecmp(head, name, sizeof(name) - 1) == 0)
			return strtol(head + sizeof(name) - 1, NULL, 10);
	return -1;
}

/* Reads the whole answer and prints its body. Returns the exit code. */
static int
read_answer(int fd)
{
	char *answer = NULL, *head_end;
	size_t len = 0, body = 0; /* where it begins; 0 = the head has not ended */
	long promised = -1;
	int code = 0;
	ssize_t n;

	for (;;) {
		char *grown = realloc(answer, len + 65537);

		if (!grown) {
			code = fail(27, "out of memory");
			break;
		}
		answer = grown;
		if (!wait_for(fd, POLLIN)) {
			code = fail(28, "no answer in time");
			break;
		}
		n = recv(fd, answer + len, 65536, 0);
		if (n < 0)
			code = fail(56, strerror(errno));
		if (n <= 0)
			break;
		len += (size_t)n;
		answer[len] = '\0';
		head_end = strstr(answer, "\r\n\r\n");
		if (!head_end)
			continue;
		promised = promised_length(answer, head_end);
		body = (size_t)(head_end - answer) + 4;
		if (promised >= 0 && len - body >= (size_t)promised)
			break;
	}
	if (code == 0 && !body)
		code = fail(52, "empty reply");
	if (code == 0 && promised >= 0 && len - body < (size_t)promised)
		code = fail(18, "the body ended early");
	if (body)
		(void)fwrite(answer + body, 1, len - body, stdout);
	free(answer);
	return code;
}

int
main(int argc, char **argv)
{
	const char *source = NULL;
	long seconds = 30;
	char request[8192];
	int fd, c, n, code;

	while ((c = getopt(argc, argv, "s:t:")) != -1)
		switch (c) {
		case 's':
			source = optarg;
			break;
		case 't':
			seconds = strtol(optarg, NULL, 10);
			break;
		default:
			optind = argc;
		}
	if (argc - optind != 2) {
		(void)fprintf(stderr, "usage: get [-s ADDRESS] [-t SECONDS] PORT PATH\n");
		return 2;
	}
	deadline_ms = now_ms() + seconds * 1000;
	n = snprintf(request, sizeof(request),
	    "GET %s HTTP/1.0\r\nHost: 127.0.0.1:%s\r\nConnection: close\r\nAccept: */*\r\n\r\n",
	    argv[optind + 1], argv[optind]);
	if (n < 0 || (size_t)n >= sizeof(request))
		return fail(3, "the path is too long");
	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	code = fd < 0 ? fail(7, strerror(errno))
	              : connect_to(fd, source, (int)strtol(argv[optind], NULL, 10));
	if (code == 0 && send(fd, request, (size_t)n, MSG_NOSIGNAL) != n)
		code = fail(55, strerror(errno));
	return code ? code : read_answer(fd);
}
