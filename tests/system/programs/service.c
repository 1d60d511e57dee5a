/*
 * A libbrood service for libbrood/service.bats.
 *
 *	service THREADS PORT
 *
 * With 0 threads it runs on one loop. A file named "broken" makes it answer 500, and one named "fatal"
 * makes on_start fail.
 */
#include <brood.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t orders = PTHREAD_MUTEX_INITIALIZER;
static int status = 200;

/* The mistake that the manual warns against: it waits while it holds a pthread mutex. */
static __attribute__((noinline)) void
place_order(struct brood_request *r)
{
	(void)brood_respond(r, 200, "text/plain", "ok\n", 3);
	(void)pthread_mutex_lock(&orders);
	while (access("hold", F_OK) == 0 && brood_sleep(10) == 0)
		continue;
	(void)pthread_mutex_unlock(&orders);
}

static void
block_callback(struct brood_loop *loop, void *arg)
{
	(void)loop;
	(void)arg;
	while (access("hold", F_OK) == 0)
		(void)usleep(10000);
}

static void
on_request(struct brood_request *r, void *data)
{
	const char *path = brood_request_target(r);

	(void)data;
	if (strcmp(path, "/order") == 0) {
		place_order(r);
		return;
	}
	(void)brood_respond(r, strcmp(path, "/fail") == 0 ? 503 : status, "text/plain", "ok\n", 3);
	if (strcmp(path, "/callback") == 0)
		(void)brood_set_timeout(NULL, 1, block_callback, NULL);
}

static int
on_start(struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	(void)loop;
	(void)w;
	(void)http;
	(void)data;
	if (access("broken", F_OK) == 0)
		status = 500;
	return access("fatal", F_OK) == 0 ? 3 : 0;
}

int
main(int argc, char **argv)
{
	struct brood_service s = {.on_request = on_request, .on_start = on_start, .in_tasks = true};
	unsigned threads;

	if (argc != 3)
		return 64;
	threads = (unsigned)strtoul(argv[1], NULL, 10);
	s.port = (int)strtol(argv[2], NULL, 10);
	return threads > 0 ? brood_serve_threads(&s, threads) : brood_serve(&s);
}
