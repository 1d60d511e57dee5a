/*
 * A libbrood server that hangs in the way that the request's path names.
 */
#include <brood.h>
#include <fcntl.h>
#include <poll.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static volatile unsigned long rounds;

static __attribute__((noinline)) void
spin_while_file_exists(void)
{
	while (access("hold", F_OK) == 0)
		for (int i = 0; i < 10000000; i++)
			rounds++;
}

/* A signal would end this call early, even with SA_RESTART. */
static __attribute__((noinline)) void
poll_fifo(void)
{
	struct pollfd fifo = {.fd = open("fifo", O_RDWR), .events = POLLIN};

	(void)printf("poll returned %d\n", poll(&fifo, 1, -1));
	(void)fflush(stdout);
	(void)close(fifo.fd);
}

static __attribute__((noinline)) void
validate(void)
{
	regex_t pattern;

	if (regcomp(&pattern, "^(a*)*(a*)*(a*)*\\1\\2\\3b$", REG_EXTENDED) != 0)
		return;
	rounds += (unsigned long)regexec(&pattern,
	    "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", 0, NULL, 0);
	regfree(&pattern);
}

static void
hang(struct brood_loop *loop, void *path)
{
	(void)loop;
	if (strcmp(path, "/spin") == 0)
		spin_while_file_exists();
	else if (strcmp(path, "/poll") == 0)
		poll_fifo();
	else if (strcmp(path, "/validate") == 0)
		validate();
	rounds++; /* prevents tail calls */
}

/* The response comes first, so that no client is waiting. */
static void
on_request(struct brood_request *r, void *data)
{
	static char path[32];

	(void)data;
	(void)snprintf(path, sizeof(path), "%s", brood_request_target(r));
	(void)brood_set_timeout(brood_request_loop(r), 10, hang, path);
	(void)brood_respond(r, 200, "text/plain", "ok\n", 3);
}

int
main(void)
{
	return brood_serve(&(struct brood_service){.on_request = on_request});
}
