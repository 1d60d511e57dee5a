/*
 * ping: the latency of /ping on brood_serve_threads() while other handlers spin; ping.go is the same
 * server in Go. With "ask PORT" this is the client for both, and prints the p99 in milliseconds.
 *
 * The client first starts one endless handler for each of the server's two threads. It sends its
 * requests on a fixed schedule and measures from the scheduled time, so a stall counts against every
 * request that it delays.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "brood.h"

#define THREADS   2
#define PINGS     500
#define RANK      (PINGS - PINGS / 100 - 1)
#define PERIOD_NS 2000000LL

static void
on_request(struct brood_request *r, void *data)
{
	volatile bool is_spinning = strcmp(brood_request_target(r), "/spin") == 0;

	(void)data;
	while (is_spinning)
		continue;
	(void)brood_respond(r, 200, "text/plain", "pong\n", 5);
}

static long long
clock_ns(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static int
connect_to(int port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	a.sin_port = htons((uint16_t)port);
	return connect(fd, (struct sockaddr *)&a, sizeof a) == 0 ? fd : -1;
}

static bool
send_get(int fd, const char *path)
{
	return dprintf(fd, "GET %s HTTP/1.1\r\nHost: bench\r\n\r\n", path) > 0;
}

static int
compare(const void *a, const void *b)
{
	long long x = *(const long long *)a, y = *(const long long *)b;

	return (x > y) - (x < y);
}

static int
ask(int port)
{
	static long long took_ns[PINGS];
	int fd = connect_to(port);
	long long due_ns, p99_ns;

	for (int i = 0; i < THREADS; i++)
		if (!send_get(connect_to(port), "/spin"))
			return 1;
	due_ns = clock_ns();
	for (int i = 0; i < PINGS; i++, due_ns += PERIOD_NS) {
		struct timespec due = {due_ns / 1000000000, due_ns % 1000000000};
		char text[512];

		(void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
		if (!send_get(fd, "/ping") || read(fd, text, sizeof text) <= 0)
			return 1;
		took_ns[i] = clock_ns() - due_ns;
	}
	qsort(took_ns, PINGS, sizeof took_ns[0], compare);
	p99_ns = took_ns[RANK];
	printf("ping %.2f\n", (double)p99_ns / 1e6);
	return 0;
}

int
main(int argc, char **argv)
{
	int port = argc == 3 ? (int)strtol(argv[2], NULL, 10) : 0;

	if (port == 0) {
		(void)fputs("usage: ping serve|ask PORT\n", stderr);
		return 64;
	}
	if (strcmp(argv[1], "ask") == 0)
		return ask(port);
	return brood_serve_threads(
	    &(struct brood_service){.on_request = on_request, .port = port}, THREADS);
}
