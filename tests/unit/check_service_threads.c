/*
 * check_service_threads: brood_serve_threads(). The clients are tasks of the worker's own loop.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <jansson.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "brood.h"
#include "run_suite.h"
#include "worker/self.h"

#define CLIENTS 8

static struct brood_worker *worker;
static struct brood_http *server;
static brood_task_fn *client;
static atomic_bool is_spinning, may_stop_spinning, has_lingered;
static atomic_int stream_result;

static void
do_nothing(void)
{
}

static void
echo_body(struct brood_request *r)
{
	char data[4096];
	ssize_t n;

	ck_assert_int_eq(brood_respond_begin(r, 200, NULL, NULL, NULL), 0);
	while ((n = brood_request_read(r, data, sizeof data)) > 0)
		ck_assert_int_eq(brood_respond_write(r, data, (size_t)n), 0);
	ck_assert_int_eq(n, 0);
	ck_assert_int_eq(brood_respond_end(r), 0);
}

/* Stays quiet until the client has left, or for long enough to be probed. */
static void
stream_events(struct brood_request *r, uint64_t quiet_ms)
{
	ck_assert_int_eq(brood_respond_begin(r, 200, "text/event-stream", NULL, NULL), 0);
	stream_result = brood_sleep(quiet_ms);
	(void)brood_respond_write(r, "data: x\n\n", 9);
	(void)brood_respond_end(r);
}

static __attribute__((noinline)) void
copy_deepest_json(struct brood_request *r)
{
	char text[65536] = "", *at = text, *copy;
	json_t *value;

	for (int i = 1; i < JSON_PARSER_MAX_DEPTH; i++)
		at = stpcpy(at, "{\"a\":");
	*at++ = '1';
	memset(at, '}', JSON_PARSER_MAX_DEPTH - 1);
	value = json_loads(text, 0, NULL);
	copy = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
	ck_assert(copy != NULL && strcmp(copy, text) == 0);
	free(copy);
	json_decref(value);
	(void)brood_respond(r, 200, NULL, "deep", 4);
}

static __attribute__((noinline)) void
use_big_frame(struct brood_request *r)
{
	char frame[3 << 20];

	memset(frame, 'b', sizeof frame);
	(void)brood_respond(r, 200, NULL, frame, 4);
}

static void
on_other(struct brood_request *r, void *data)
{
	const char *target = brood_request_target(r);

	(void)data;
	if (strcmp(target, "/spin") == 0) {
		is_spinning = true;
		while (!may_stop_spinning)
			continue;
		(void)brood_respond(r, 200, NULL, "spun", 4);
	} else if (strcmp(target, "/echo") == 0) {
		echo_body(r);
	} else if (strcmp(target, "/deep") == 0) {
		copy_deepest_json(r);
	} else if (strcmp(target, "/big") == 0) {
		use_big_frame(r);
	} else if (strcmp(target, "/quiet") == 0) {
		stream_events(r, 1000000);
	} else if (strcmp(target, "/pause") == 0) {
		stream_events(r, 1000);
	} else if (strcmp(target, "/linger") == 0) {
		ck_assert_int_eq(brood_respond(r, 200, NULL, NULL, 0), 0);
		has_lingered = brood_sleep(200) == 0;
	} else {
		ck_assert_int_eq(brood_respond(r, 200, NULL, "pong", 4), 0);
	}
}

static void
repeat_word(struct brood_request *r, void *data)
{
	char word[16];
	int len = brood_request_param(r, "word", word, sizeof word), result;

	(void)data;
	ck_assert_int_gt(len, 0);
	(void)brood_respond_begin(r, 200, NULL, NULL, NULL);
	while ((result = brood_respond_write(r, word, (size_t)len)) == 0)
		continue;
	(void)brood_respond_end(r);
	stream_result = result;
}

static void
on_request(struct brood_request *r, void *router)
{
	brood_router_dispatch(router, r, NULL);
}

static bool
is_stream(const struct brood_request *r, void *arg)
{
	(void)arg;
	return strcmp(brood_request_target(r), "/echo") == 0;
}

static int
run_client(void *arg)
{
	int r = client(arg);

	brood_worker_drain(worker);
	return r;
}

static int
on_start(struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	worker = w;
	server = http;
	brood_http_stream(http, is_stream, NULL);
	brood_detach(brood_go(loop, 0, run_client, data));
	return 0;
}

static int
serve(unsigned threads, brood_task_fn *fn)
{
	static const struct brood_route routes[] = {
	    {"GET /repeat/{word}", repeat_word}, {"/", on_other}, {NULL, NULL}};
	const struct brood_service s = {.on_request = on_request,
	    .data = brood_router_new(routes),
	    .on_start = on_start,
	    .in_tasks = true};
	int code;

	client = fn;
	code = threads > 0 ? brood_serve_threads(&s, threads) : brood_serve(&s);
	brood_router_free(s.data);
	return code;
}

static int
connect_to_worker(void)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	a.sin_port = htons((uint16_t)brood_worker_port(worker));
	ck_assert_int_eq(brood_connect(fd, (struct sockaddr *)&a, sizeof a), 0);
	return fd;
}

static int
send_method(const char *method, const char *target)
{
	int fd = connect_to_worker();
	char text[128];
	int n = snprintf(text, sizeof text,
	    "%s %s HTTP/1.1\r\nHost: t\r\nConnection: close\r\n\r\n", method, target);

	ck_assert_int_eq(brood_write(fd, text, (size_t)n), n);
	return fd;
}

static int
send_request(const char *target)
{
	return send_method("GET", target);
}

/* Reads until part has arrived. */
static void
expect_text(int fd, const char *part)
{
	char text[1024] = "";
	size_t len = 0;

	while (strstr(text, part) == NULL) {
		ssize_t n = brood_read(fd, text + len, sizeof text - 1 - len);

		ck_assert_msg(n > 0, "no %s in %s", part, text);
		len += (size_t)n;
	}
}

static void
expect_and_close(int fd, const char *part)
{
	expect_text(fd, part);
	ck_assert_int_eq(brood_close(NULL, fd), 0);
}

static int
ping(void *arg)
{
	(void)arg;
	for (int i = 0; i < 10; i++)
		expect_and_close(send_request("/ping"), "pong");
	return 0;
}

static int
start_spinning(void)
{
	int fd = send_request("/spin");

	while (!is_spinning)
		ck_assert_int_eq(brood_sleep(1), 0);
	return fd;
}

static int
ping_beside_spinner(void *arg)
{
	int fd = start_spinning();
	struct brood_task *tasks[CLIENTS];

	for (int i = 0; i < CLIENTS; i++)
		tasks[i] = brood_go(NULL, 0, ping, arg);
	ck_assert_int_eq(brood_all(tasks, CLIENTS), 0);
	may_stop_spinning = true;
	expect_and_close(fd, "spun");
	return 0;
}

START_TEST(a_spinning_handler_delays_no_other_request)
{
	ck_assert_int_eq(serve((unsigned)_i, ping_beside_spinner), 0);
}
END_TEST

static ssize_t
produce(void *data, size_t len, void *left)
{
	size_t n = len < *(size_t *)left ? len : *(size_t *)left;

	memset(data, 'x', n);
	*(size_t *)left -= n;
	return (ssize_t)n;
}

static int
upload(void *arg)
{
	size_t left = (size_t)2 << 20, len;
	const struct brood_fetch_options o = {.read_body = produce, .read_body_arg = &left};
	struct brood_response *r;
	char url[64];

	(void)arg;
	(void)snprintf(url, sizeof url, "http://127.0.0.1:%d/echo", brood_worker_port(worker));
	ck_assert_int_eq(brood_fetch(url, &o, &r), 0);
	ck_assert_uint_eq(strspn(brood_response_body(r, &len), "x"), (size_t)2 << 20);
	ck_assert_uint_eq(len, (size_t)2 << 20);
	brood_response_free(r);
	return 0;
}

/* The uploads run on a second scheduler, so that both sides of HTTP move between threads. */
static int
upload_on_sched(void *arg)
{
	struct brood_sched *sched = brood_sched_new(2);

	for (int i = 0; i < 4; i++)
		ck_assert_int_eq(brood_go_on(sched, upload, arg), 0);
	return brood_sched_join(sched);
}

static int
upload_in_pool(void *arg)
{
	return brood_offload_wait(upload_on_sched, arg);
}

START_TEST(bodies_stream_in_both_directions)
{
	ck_assert_int_eq(serve(2, upload_in_pool), 0);
}
END_TEST

static int
leave_stream(void *arg)
{
	(void)arg;
	expect_and_close(send_request("/quiet"), "\r\n\r\n");
	while (stream_result == 0)
		ck_assert_int_eq(brood_sleep(5), 0);
	return 0;
}

/* _i is 0 without a scheduler. */
START_TEST(a_quiet_stream_is_canceled_when_its_client_leaves)
{
	ck_assert_int_eq(serve((unsigned)_i, leave_stream), 0);
	ck_assert_int_eq(stream_result, -ECANCELED);
}
END_TEST

static int
half_close_stream(void *arg)
{
	int fd = send_request("/pause");

	(void)arg;
	expect_text(fd, "\r\n\r\n");
	ck_assert_int_eq(shutdown(fd, SHUT_WR), 0);
	expect_and_close(fd, "9\r\ndata: x\n\n\r\n0\r\n\r\n");
	return 0;
}

START_TEST(a_half_closed_client_gets_the_whole_stream)
{
	ck_assert_int_eq(serve(0, half_close_stream), 0);
	ck_assert_int_eq(stream_result, 0);
}
END_TEST

static int
request_linger(void *arg)
{
	(void)arg;
	expect_and_close(send_request("/linger"), "200 OK");
	return 0;
}

START_TEST(a_drain_waits_for_tasks)
{
	ck_assert_int_eq(serve(2, request_linger), 0);
	ck_assert(has_lingered);
}
END_TEST

static int
stop_beside_spinner(void *arg)
{
	(void)arg;
	ck_assert_int_eq(brood_close(NULL, start_spinning()), 0);
	brood_stop(NULL, 7);
	return 0;
}

START_TEST(a_spinning_handler_does_not_prevent_the_exit)
{
	ck_assert_int_eq(serve(1, stop_beside_spinner), 7);
}
END_TEST

static int
fill_stacks(void *arg)
{
	(void)arg;
	expect_and_close(send_request("/deep"), "deep");
	ck_assert_int_eq(brood_http_set_stack(server, SIZE_MAX), -EINVAL);
	ck_assert_int_eq(brood_http_set_stack(server, 4 << 20), 0);
	expect_and_close(send_request("/big"), "bbbb");
	return 0;
}

START_TEST(handlers_fit_their_stacks)
{
	ck_assert_int_eq(serve((unsigned)_i, fill_stacks), 0);
}
END_TEST

/* The second client gets the spare number, so the server accepts it with that of the first. */
static int
close_plainly(void *arg)
{
	int spare = dup(STDERR_FILENO), fd = send_request("/ping");

	(void)arg;
	expect_text(fd, "pong");
	ck_assert_int_eq(close(spare), 0);
	ck_assert_int_eq(close(fd), 0);
	expect_and_close(send_request("/ping"), "pong");
	return 0;
}

START_TEST(a_connection_is_served_on_a_number_that_was_closed_plainly)
{
	ck_assert_int_eq(serve(0, close_plainly), 0);
}
END_TEST

static int
leave_endless_streams(void *arg)
{
	(void)arg;
	for (int i = 0; i < 2; i++) {
		stream_result = 0;
		expect_and_close(send_method(i == 0 ? "GET" : "HEAD", "/repeat/a%20b"),
		    i == 0 ? "a b" : " 200 ");
		while (stream_result == 0)
			ck_assert_int_eq(brood_sleep(10), 0);
	}
	return 0;
}

START_TEST(an_endless_stream_on_a_route_ends_with_its_client)
{
	ck_assert_int_eq(serve((unsigned)_i, leave_endless_streams), 0);
}
END_TEST

static int
count_kept_alive(void *arg)
{
	static const char request[] = "GET /ping HTTP/1.1\r\nHost: t\r\n\r\n";
	int fd = connect_to_worker();

	(void)arg;
	for (unsigned sent = 1; sent <= 15; sent++) {
		ck_assert_int_gt(brood_write(fd, request, sizeof request - 1), 0);
		expect_text(fd, "pong");
		while (sent % 5 == 0 && worker->requests < sent)
			ck_assert_int_eq(brood_sleep(1), 0);
	}
	ck_assert_uint_eq(worker->requests, 15);
	return brood_close(NULL, fd);
}

START_TEST(each_burst_of_responses_is_counted_while_the_connection_stays_open)
{
	ck_assert_int_eq(serve(2, count_kept_alive), 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 300);
	tcase_add_loop_test(tc, a_spinning_handler_delays_no_other_request, 1, 3);
	tcase_add_test(tc, bodies_stream_in_both_directions);
	tcase_add_loop_test(tc, a_quiet_stream_is_canceled_when_its_client_leaves, 0, 2);
	tcase_add_test(tc, a_half_closed_client_gets_the_whole_stream);
	tcase_add_loop_test(tc, handlers_fit_their_stacks, 0, 2);
	tcase_add_test(tc, a_connection_is_served_on_a_number_that_was_closed_plainly);
	tcase_add_loop_test(tc, an_endless_stream_on_a_route_ends_with_its_client, 0, 3);
	tcase_add_test(tc, each_burst_of_responses_is_counted_while_the_connection_stays_open);
	tcase_add_test(tc, a_drain_waits_for_tasks);
	tcase_add_test(tc, a_spinning_handler_does_not_prevent_the_exit);
}

int
main(void)
{
	return run_suite("service_threads", do_nothing, do_nothing, add_tests);
}
