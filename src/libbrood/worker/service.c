/*
 * service: brood_serve() and brood_serve_threads(), a worker that serves HTTP: loop, worker and HTTP put
 * together. It is compiled into the library itself, since the room knows nothing of HTTP.
 *
 * With threads, the HTTP server lives on the scheduler's loop, while the worker stays on the calling
 * thread's, where no handler can delay its heartbeats or a drain. The server's callbacks then leave
 * their news in atomics and wake that loop. A scheduler that can run no handler at all counts as a
 * blocked loop.
 */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "lib/util/mem.h"
#include "brood.h"
#include "runtime/task.h"

#define CANCEL_GRACE_MS 1000
/* A worker counts as hung once its threads are used up. Each stuck handler holds a connection, so with more
 * threads than descriptors (often 1,024), a deadlocked worker would never get there and escape the watchdog. */
#define SPARE_THREADS 128
/* Both counts share a word, so that no heartbeat has an error without its request. */
#define ONE_ERROR (UINT64_C(1) << 32)
/* Responses are counted in batches, since waking the worker's loop takes a system call under the lock. */
#define BATCH_MS 10

struct service {
	struct brood_service options;
	struct brood_loop *loop;
	struct brood_http *http;
	struct brood_worker *worker; /* NULL: closed; answers may still come, for nobody */

	struct brood_sched *sched; /* NULL: handlers run in loop, and the rest is unused */
	uv_async_t news;
	_Atomic uint64_t responses; /* their number, plus ONE_ERROR for each 5xx */
	uv_timer_t batch;
	atomic_bool is_batching; /* the loop will collect the responses without being woken again */
	atomic_int n_closed, error;
	atomic_bool is_done;
	bool is_closing; /* under the scheduler's lock: news must not be sent */
};

static void
on_connection(struct brood_worker *w, int fd, const char *listener, void *data)
{
	struct service *s = data;

	(void)w;
	(void)listener;
	(void)brood_http_serve(s->http, fd);
}

static void
on_drain(struct brood_worker *w, uint64_t deadline_ms, void *data)
{
	struct service *s = data;

	(void)w;
	(void)deadline_ms;
	brood_http_drain(s->http);
}

static void
on_request(struct brood_request *r, void *data)
{
	struct service *s = data;

	task_name((void (*)(void))s->options.on_request);
	s->options.on_request(r, s->options.data);
}

static void
collect_news(struct service *s)
{
	bool is_done = atomic_exchange(&s->is_done, false); /* first, so that the counts are final */
	int n_closed = atomic_exchange(&s->n_closed, 0), error = atomic_exchange(&s->error, 0);
	uint64_t responses = atomic_exchange(&s->responses, 0);

	if (s->worker == NULL)
		return;
	brood_enter(s->loop);
	s->loop->n_errors += responses / ONE_ERROR;
	brood_worker_served(s->worker, (int)(responses % ONE_ERROR));
	if (n_closed > 0)
		brood_worker_closed(s->worker, n_closed);
	if (error != 0)
		brood_raise(s->loop, error, "scheduler task");
	if (is_done)
		brood_worker_done(s->worker);
	brood_leave(s->loop);
}

static void
on_batch_end(uv_timer_t *batch)
{
	struct service *s = batch->data;

	atomic_store(&s->is_batching, false);
	collect_news(s);
}

static void
on_news(uv_async_t *news)
{
	struct service *s = news->data;

	if (atomic_load(&s->is_batching) && !uv_is_active((uv_handle_t *)&s->batch))
		(void)uv_timer_start(&s->batch, on_batch_end, BATCH_MS, 0);
	collect_news(s);
}

static void
send_news(struct service *s)
{
	if (!s->is_closing)
		(void)uv_async_send(&s->news);
}

static void
on_sched_error(struct brood_loop *loop, int error, const char *what, void *arg)
{
	struct service *s = arg;

	(void)loop;
	(void)what;
	atomic_store(&s->error, error);
	send_news(s);
}

static void
on_tasks_ended(struct brood_loop *loop, void *arg)
{
	struct service *s = arg;

	(void)loop;
	atomic_store(&s->is_done, true);
	send_news(s);
}

static void
on_served(int n, void *data)
{
	struct service *s = data;

	if (s->sched != NULL) {
		uint64_t *n_errors = &brood_sched_loop(s->sched)->n_errors;

		(void)atomic_fetch_add(&s->responses, (uint64_t)n + *n_errors * ONE_ERROR);
		if (!atomic_exchange(&s->is_batching, true))
			send_news(s);
		*n_errors = 0;
	} else if (s->worker != NULL) {
		brood_worker_served(s->worker, n);
	}
}

static void
on_closed(int n, void *data)
{
	struct service *s = data;

	if (s->sched != NULL) {
		(void)atomic_fetch_add(&s->n_closed, n);
		send_news(s);
	} else if (s->worker != NULL) {
		brood_worker_closed(s->worker, n);
	}
}

static void
on_drained(void *data)
{
	struct service *s = data;

	if (s->sched != NULL)
		sched_when_empty(s->sched, on_tasks_ended, s);
	else if (s->worker != NULL)
		brood_worker_done(s->worker);
}

static int
open_service(struct service *s)
{
	static const struct brood_worker_handlers handlers = {
	    .on_connection = on_connection, .on_drain = on_drain};
	const struct brood_http_options http = {
	    .on_request = on_request,
	    .on_served = on_served,
	    .on_closed = on_closed,
	    .on_drained = on_drained,
	    .data = s,
	    .in_tasks = s->options.in_tasks,
	};
	const struct brood_worker_options worker = {
	    .host = s->options.host, .port = s->options.port, .not_ready = true};

	s->loop = brood_loop_new();
	if (s->loop == NULL)
		return -errno;
	if (s->sched != NULL) {
		/* This cannot fail: each loop has a handle of this kind already. */
		(void)uv_async_init(brood_uv(s->loop), &s->news, on_news);
		uv_unref((uv_handle_t *)&s->news);
		(void)uv_timer_init(brood_uv(s->loop), &s->batch);
		uv_unref((uv_handle_t *)&s->batch);
		s->news.data = s->batch.data = s;
		s->loop->handlers = s->sched;
		s->loop->counts_errors = true;
		brood_on_error(brood_sched_loop(s->sched), on_sched_error, s);
	}
	s->http = brood_http_new(s->sched != NULL ? brood_sched_loop(s->sched) : s->loop, &http);
	if (s->http == NULL)
		return -errno;
	s->worker = brood_worker_open(s->loop, &worker, &handlers, s);
	return s->worker != NULL ? 0 : -errno;
}

static void
close_http(struct service *s)
{
	IN_SCHED(s->sched);

	s->is_closing = true;
	brood_http_free(s->http);
}

/* Connections that the deadline found open end here, while the worker can still be told. */
static void
close_service(struct service *s)
{
	struct brood_worker *w = s->worker;

	close_http(s);
	s->worker = NULL;
	brood_worker_close(w);
	brood_loop_free(s->loop);
}

static int
run_service(struct service *s)
{
	const struct brood_service *o = &s->options;
	int code = 0;

	if (o->on_start != NULL)
		code = o->on_start(s->loop, s->worker, s->http, o->data);
	if (code != 0)
		return code;
	brood_worker_ready(s->worker);
	return brood_run(s->loop);
}

/* The one thing that a program could not say itself: it has nothing but the exit code. */
static int
tell_failure(const struct brood_service *o, int error)
{
	(void)fprintf(stderr, "cannot serve %s:%d: %s\n", o->host != NULL ? o->host : "127.0.0.1",
	    o->port, strerror(-error));
	return error == -EINVAL ? EX_USAGE : EX_OSERR;
}

static int
serve(struct service *s)
{
	int r = open_service(s);
	int code = r < 0 ? tell_failure(&s->options, r) : run_service(s);

	close_service(s);
	return code;
}

int
brood_serve(const struct brood_service *options)
{
	return serve(&(struct service){.options = *options});
}

int
brood_serve_threads(const struct brood_service *options, unsigned threads)
{
	struct service *s = mem_calloc(1, sizeof *s);
	int code;

	if (s == NULL)
		return tell_failure(options, -ENOMEM);
	s->options = *options;
	s->options.in_tasks = true;
	s->sched = sched_new(threads, SPARE_THREADS);
	if (s->sched == NULL) {
		code = tell_failure(options, -errno);
		mem_free(s);
		return code;
	}
	code = serve(s);
	/* A handler that never returns cannot be stopped. It keeps the scheduler and s until exit(3). */
	if (sched_cancel_all(s->sched, CANCEL_GRACE_MS) && brood_sched_join(s->sched) != -EPERM)
		mem_free(s);
	return code;
}
