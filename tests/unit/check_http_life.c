/* http: time, room, the end: slow clients, back-pressure, drain, who goes, no memory, tasks. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "lib/util/mem.h"
#include "http/wheel.h"
#include "httpbed.h"
#include "steady_clock.h"

#define H           "Host: t\r\n"
#define GET(target) "GET " target " HTTP/1.1\r\n" H "\r\n"

static void
expect_answers(struct bed *b, int fd, struct text *t, const char *statuses)
{
	char list[256] = "";

	BED_UNTIL(b, strcmp(list, statuses) == 0)
	{
		bed_read(fd, t);
		answers_list(t, 0, list, sizeof list);
	}
}

static void
expect_end(struct bed *b, int fd, const char *statuses)
{
	struct text t = {0};
	char list[256];

	bed_read_to_end(b, fd, &t);
	answers_list(&t, 0, list, sizeof list);
	ck_assert_str_eq(list, statuses);
	ck_assert(!t.broken);
	text_free(&t);
	(void)close(fd);
}

/* The connection ends although the other end stays; the answer to its last request says so. */
static void
expect_last(struct bed *b, int fd, struct text *t)
{
	struct answer a = {0};
	size_t at = 0;

	bed_read_to_end(b, fd, t);
	while (answer_take(t, &at, false, &a)) {
		ck_assert_msg(a.closes == (at == t->len), "only the last says close");
		free(a.body);
	}
	ck_assert_uint_eq(at, t->len);
	ck_assert(a.closes);
	text_free(t);
	(void)close(fd);
}

static void
turn_for(struct bed *b, double seconds)
{
	double end = bed_seconds() + seconds;

	while (bed_seconds() < end)
		bed_turn(b);
}

/* --- slow clients ---------------------------------------------------------------------------- */

START_TEST(who_is_too_slow_is_told_so)
{
	static const struct {
		const char *request, *statuses;
	} rows[] = {
	    {"GET /hello HTTP/1.1\r\nHost: slow", "408 "},
	    {"G", "408 "},
	    {"POST /echo HTTP/1.1\r\n" H "Content-Length: 3\r\n\r\nab", "408 "},
	    {"POST /echo HTTP/1.1\r\n" H "Transfer-Encoding: chunked\r\n\r\n5\r\nab", "408 "},
	    {GET("/hello") "GET", "200 408 "},
	    {"POST /echo HTTP/1.1\r\n" H "Content-Length: 3\r\nExpect: 100-continue\r\n\r\n",
	        "100 408 "},
	    /* who never says a word gets none either */
	    {"", ""},
	    {"\r\n\r\n", ""},
	    {GET("/hello"), "200 "},
	};
	int fds[sizeof rows / sizeof rows[0]];
	struct bed b;

	bed_open(&b, &(struct brood_http_options){.header_ms = 150, .idle_ms = 150});
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		fds[i] = bed_connect(&b);
		bed_say(&b, fds[i], rows[i].request);
	}
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		expect_end(&b, fds[i], rows[i].statuses);
	bed_close(&b);
}
END_TEST

START_TEST(a_request_gets_its_time_once_however_it_comes)
{
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.header_ms = 200});
	fd = bed_connect(&b);
	bed_say(&b, fd, "GET /hello HTTP/1.1\r\n");
	BED_UNTIL(&b, (bed_read(fd, &t), t.len > 0))
	{
		bed_say(&b, fd, "A: b\r\n");
		turn_for(&b, 0.02);
	}
	ck_assert_int_eq(memcmp(t.data, "HTTP/1.1 408 ", 13), 0);
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

/* An upload over a slow line takes longer than header_ms. */
START_TEST(a_body_that_keeps_coming_is_not_late)
{
	static char piece[9000];
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.header_ms = 300});
	fd = bed_connect(&b);
	bed_say(&b, fd, "POST /echo HTTP/1.1\r\n" H "Content-Length: 180000\r\n\r\n");
	for (int i = 0; i < 20; i++) {
		ck_assert_int_eq(send(fd, piece, sizeof piece, MSG_NOSIGNAL), sizeof piece);
		turn_for(&b, 0.05);
	}
	expect_answers(&b, fd, &t, "200 ");
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

START_TEST(nobody_is_called_slow_while_the_loop_was_held_up)
{
	struct text t[2] = {{0}, {0}};
	struct bed b;
	int fds[2];

	bed_open(&b, &(struct brood_http_options){.header_ms = 1900});
	fds[0] = bed_connect(&b);
	fds[1] = bed_connect(&b);
	bed_say(&b, fds[0], "GET /hello HTTP/1.1\r\n");
	/* refused: the server waits for the end of what comes, for two seconds */
	bed_say(&b, fds[1], "bad\r\n\r\n");
	expect_answers(&b, fds[1], &t[1], "400 ");
	bed_turn(&b);
	ck_assert_int_eq(send(fds[0], H "\r\n", sizeof(H "\r\n") - 1, 0), sizeof(H "\r\n") - 1);
	ck_assert_int_eq(send(fds[1], "more", 4, 0), 4);
	advance_clock(2100);
	expect_answers(&b, fds[0], &t[0], "200 ");
	bed_read_to_end(&b, fds[1], &t[1]);
	ck_assert(!t[1].broken);
	for (int i = 0; i < 2; i++) {
		(void)close(fds[i]);
		text_free(&t[i]);
	}
	bed_close(&b);
}
END_TEST

START_TEST(each_request_puts_the_end_of_an_idle_connection_off)
{
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.idle_ms = 400});
	fd = bed_connect(&b);
	for (unsigned i = 1; i <= 8; i++) {
		struct text t = {0};
		double end = bed_seconds() + 0.1;

		bed_say(&b, fd, GET("/hello"));
		BED_UNTIL(&b, b.n_served == i || b.n_closed > 0);
		while (bed_seconds() < end)
			bed_turn(&b);
		bed_read(fd, &t);
		text_free(&t);
		/* a machine may sleep through 400 ms; what it may not is answer fewer than it read */
		if (b.n_closed > 0)
			break;
	}
	BED_UNTIL(&b, b.n_closed == 1);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

/* --- back-pressure --------------------------------------------------------------------------- */

START_TEST(who_writes_faster_than_the_client_reads_is_held_up)
{
	const size_t size = 3000000;
	struct text t = {0};
	struct answer a;
	struct bed b;
	size_t at = 0;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	bed_say(&b, fd, "GET /flood?3000000 HTTP/1.1\r\n" H "\r\n" GET("/hello"));
	BED_UNTIL(&b, b.n_refused == 1);
	turn_for(&b, 0.05);
	ck_assert_uint_eq(b.n_refused, 1);
	ck_assert_uint_eq(b.n_handled, 1);
	BED_UNTIL(&b, (bed_read(fd, &t), b.n_served == 2));
	ck_assert_uint_gt(b.n_refused, 1);
	bed_read(fd, &t);
	ck_assert(answer_take(&t, &at, false, &a));
	ck_assert_uint_eq(a.body_len, size);
	free(a.body);
	ck_assert(answer_take(&t, &at, false, &a));
	ck_assert_uint_eq(a.body_len, 6);
	free(a.body);
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

START_TEST(an_answer_of_any_size_arrives)
{
	struct text t = {0};
	struct answer a;
	struct bed b;
	size_t at = 0;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/hello") GET("/big?5000000") GET("/big?40000") GET("/hello"));
	/* nothing is begun behind what the client does not read */
	turn_for(&b, 0.05);
	ck_assert_uint_eq(b.n_handled, 2);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	for (size_t i = 0; i < 4; i++) {
		static const size_t sizes[] = {6, 5000000, 40000, 6};

		ck_assert(answer_take(&t, &at, false, &a));
		ck_assert_uint_eq(a.body_len, sizes[i]);
		free(a.body);
	}
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

START_TEST(who_waits_for_room_hears_of_the_end)
{
	struct bed b;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/flood?9000000"));
	BED_UNTIL(&b, b.n_refused == 1);
	(void)close(fd);
	BED_UNTIL(&b, b.n_closed == 1);
	ck_assert_int_eq(b.last_result, -EPIPE);
	ck_assert_uint_eq(b.n_served, 0);
	/* and when the server is freed */
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/flood?9000000"));
	BED_UNTIL(&b, b.n_refused == 2);
	b.last_result = 0;
	bed_close(&b);
	ck_assert_int_eq(b.last_result, -EPIPE);
	ck_assert_uint_eq(b.n_closed, 2);
	(void)close(fd);
}
END_TEST

/* --- the client goes ------------------------------------------------------------------------- */

START_TEST(a_request_outlives_its_connection)
{
	struct bed b;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	bed_say(&b, fd, "POST /later HTTP/1.1\r\n" H "A: b\r\nContent-Length: 3\r\n\r\nabc");
	BED_UNTIL(&b, b.later != NULL);
	ck_assert(!brood_request_is_gone(b.later));
	(void)close(fd);
	BED_UNTIL(&b, b.n_closed == 1);
	ck_assert(brood_request_is_gone(b.later));
	ck_assert_str_eq(brood_request_target(b.later), "/later");
	ck_assert_str_eq(brood_request_header(b.later, "a"), "b");
	ck_assert_str_eq(brood_request_body(b.later, NULL), "abc");
	ck_assert_int_eq(brood_respond_header(b.later, "A", "b"), 0);
	bed_answer_later(&b);
	ck_assert_int_eq(b.last_result, -EPIPE);
	ck_assert_uint_eq(b.n_served, 0);
	bed_close(&b);
}
END_TEST

START_TEST(a_client_that_ended_its_side_is_called_gone_and_answered)
{
	struct bed b;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/later"));
	BED_UNTIL(&b, b.later != NULL);
	(void)shutdown(fd, SHUT_WR);
	ck_assert(brood_request_is_gone(b.later));
	turn_for(&b, 0.02);
	ck_assert_uint_eq(b.n_closed, 0);
	bed_answer_later(&b);
	ck_assert_int_eq(b.last_result, 0);
	expect_end(&b, fd, "200 ");
	bed_close(&b);
}
END_TEST

static void
on_tick(struct brood_loop *loop, void *arg)
{
	(void)loop;
	(void)arg;
}

START_TEST(a_forgotten_request_is_named_once_without_its_query)
{
	int old = dup(STDERR_FILENO), fds[2];
	struct brood_request *requests[2];
	FILE *kept = tmpfile();
	char said[512] = "";
	brood_id tick;
	struct bed b;

	ck_assert_ptr_nonnull(kept);
	bed_open(&b, &(struct brood_http_options){.idle_ms = 10});
	/* As a listener does, it keeps the loop running. */
	tick = brood_set_interval(b.loop, 5, on_tick, NULL);
	(void)dup2(fileno(kept), STDERR_FILENO);
	for (int i = 0; i < 2; i++) {
		b.later = NULL;
		fds[i] = bed_connect(&b);
		bed_say(&b, fds[i], GET("/later?key=secret"));
		BED_UNTIL(&b, b.later != NULL);
		requests[i] = b.later;
		(void)shutdown(fds[i], SHUT_WR);
	}
	BED_UNTIL(&b, ftell(kept) > 0 || fseek(kept, 0, SEEK_END) != 0);
	turn_for(&b, 0.2);
	(void)dup2(old, STDERR_FILENO);
	rewind(kept);
	said[fread(said, 1, sizeof said - 1, kept)] = '\0';
	ck_assert_ptr_nonnull(strstr(said, "unanswered request: GET /later: "));
	ck_assert_ptr_eq(strchr(said, '\n'), said + strlen(said) - 1);
	b.later = NULL;
	for (int i = 0; i < 2; i++) {
		(void)brood_respond(requests[i], 200, NULL, NULL, 0);
		expect_end(&b, fds[i], "200 ");
	}
	brood_clear(b.loop, tick);
	(void)close(old);
	(void)fclose(kept);
	bed_close(&b);
}
END_TEST

START_TEST(a_request_outlives_its_server)
{
	struct brood_http_options o = {.drain_idle_ms = 50};
	struct bed b;
	int fd;

	bed_open(&b, &o);
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/later"));
	BED_UNTIL(&b, b.later != NULL);
	/* answers what is there after the server was freed */
	bed_close(&b);
	ck_assert_int_eq(b.last_result, -EPIPE);
	ck_assert_uint_eq(b.n_closed, 1);
	ck_assert_uint_eq(b.n_drained, 0);
	(void)close(fd);
}
END_TEST

START_TEST(a_descriptor_is_taken_also_when_it_cannot_be_served)
{
	struct bed b;
	int fd = open("/dev/zero", O_RDWR | O_CLOEXEC), file = open("/proc/self/exe", O_RDONLY);

	bed_open(&b, NULL);
	ck_assert_int_lt(brood_http_serve(b.http, file), 0);
	ck_assert_int_eq(fcntl(file, F_GETFD), -1);
	ck_assert_uint_eq(b.n_closed, 1);
	mem_fail_at(1, 1);
	ck_assert_int_eq(brood_http_serve(b.http, fd), -ENOMEM);
	mem_fail_at(0, 0);
	ck_assert_int_eq(fcntl(fd, F_GETFD), -1);
	ck_assert_uint_eq(b.n_closed, 2);
	bed_close(&b);
}
END_TEST

/* --- new connections ------------------------------------------------------------------------- */

#define LAST_GET "GET /hello HTTP/1.1\r\n" H "Connection: close\r\n\r\n"

/* Returns the client's end of a connection. *ret_copy is the server's, as a forked child would have it. */
static int
connect_with_copy(struct bed *b, const char *request, int *ret_copy)
{
	int fds[2];

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	*ret_copy = dup(fds[0]);
	bed_say(b, fds[1], request);
	ck_assert_int_eq(brood_http_serve(b->http, fds[0]), 0);
	return fds[1];
}

/* libuv would make the socket nonblocking. */
START_TEST(one_request_needs_no_handle)
{
	struct bed b;
	int fd, copy;

	bed_open(&b, NULL);
	fd = connect_with_copy(&b, _i == 0 ? LAST_GET : "", &copy);
	bed_say(&b, fd, _i == 0 ? "" : LAST_GET);
	expect_end(&b, fd, "200 ");
	ck_assert_int_eq(fcntl(copy, F_GETFL) & O_NONBLOCK, 0);
	ck_assert(!uv_loop_alive(brood_uv(b.loop)));
	(void)close(copy);
	bed_close(&b);
}
END_TEST

static void
never_due(struct brood_loop *loop, void *arg)
{
	(void)loop, (void)arg;
	abort();
}

START_TEST(a_silent_connection_is_forgotten_although_a_child_has_its_socket)
{
	struct bed b;
	brood_id timer;
	int fd, copy;

	bed_open(&b, &(struct brood_http_options){.header_ms = 1});
	fd = connect_with_copy(&b, "", &copy);
	ck_assert(uv_loop_alive(brood_uv(b.loop)));
	BED_UNTIL(&b, b.n_closed == 1);
	bed_say(&b, fd, LAST_GET);
	/* libuv does not poll unless something keeps the loop alive. */
	timer = brood_set_timeout(b.loop, 3600000, never_due, NULL);
	bed_turn(&b);
	bed_turn(&b);
	brood_unref(b.loop, timer);
	ck_assert_uint_eq(b.n_handled, 0);
	ck_assert(!uv_loop_alive(brood_uv(b.loop)));
	(void)close(copy);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

static void
free_server_and_respond(struct brood_request *r, void *bed)
{
	struct bed *b = bed;

	b->n_handled++;
	brood_http_free(b->http);
	b->http = NULL;
	(void)brood_respond(r, 200, NULL, NULL, 0);
}

START_TEST(a_handler_may_close_connections_that_arrived_with_its_own)
{
	struct bed b;
	int fds[3];

	bed_open(&b, &(struct brood_http_options){.on_request = free_server_and_respond});
	for (int i = 0; i < 3; i++)
		fds[i] = bed_connect(&b);
	bed_say(&b, fds[0], LAST_GET);
	bed_say(&b, fds[1], LAST_GET);
	BED_UNTIL(&b, b.n_closed == 3);
	ck_assert_uint_eq(b.n_handled, 1);
	for (int i = 0; i < 3; i++)
		(void)close(fds[i]);
	bed_close(&b);
}
END_TEST

static int
read_prefix(void *fd)
{
	char prefix;

	return brood_read(*(int *)fd, &prefix, 1) == 1 ? 0 : -EIO;
}

static void
count_polls(uv_handle_t *handle, void *n)
{
	*(int *)n += handle->type == UV_POLL && !uv_is_closing(handle);
}

/* A task's leftover handle would make libuv refuse the next descriptor with that number. */
START_TEST(the_server_takes_a_descriptor_over_from_tasks)
{
	struct bed b;
	int fds[2], n_before = 0, n_after = 0;

	bed_open(&b, NULL);
	uv_walk(brood_uv(b.loop), count_polls, &n_before);
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	brood_detach(brood_go(b.loop, 0, read_prefix, &fds[0]));
	bed_say(&b, fds[1], "." LAST_GET);
	BED_UNTIL(&b, !uv_loop_alive(brood_uv(b.loop)));
	ck_assert_int_eq(brood_http_serve(b.http, fds[0]), 0);
	expect_end(&b, fds[1], "200 ");
	uv_walk(brood_uv(b.loop), count_polls, &n_after);
	ck_assert_int_eq(n_after, n_before);
	bed_close(&b);
}
END_TEST

static int
wait_for_ever(void *chan)
{
	void *value;

	return brood_chan_recv(chan, &value);
}

START_TEST(a_server_without_connections_hides_no_deadlock)
{
	struct brood_chan *chan = brood_chan_new(0);
	struct bed b;

	bed_open(&b, NULL);
	(void)brood_main(b.loop, wait_for_ever, chan);
	ck_assert_int_eq(brood_run(b.loop), 1);
	bed_close(&b);
	brood_chan_free(chan);
}
END_TEST

/* --- drain ----------------------------------------------------------------------------------- */

START_TEST(a_drain_without_connections_is_done_at_once)
{
	struct bed b;

	bed_open(&b, NULL);
	brood_http_drain(b.http);
	brood_http_drain(b.http);
	ck_assert_uint_eq(b.n_drained, 1);
	bed_close(&b);
}
END_TEST

START_TEST(a_drain_finishes_what_is_there)
{
	enum { INSIDE, BUSY, BLOCKED, PIPELINED, LINGERING, N };
	struct text t[N] = {{0}};
	struct bed b;
	int fds[N];

	bed_open(&b, &(struct brood_http_options){.drain_idle_ms = 20000});
	for (int i = 0; i < N; i++)
		fds[i] = bed_connect(&b);
	bed_say(&b, fds[INSIDE], GET("/hello") "GET /hello HTT");
	bed_say(&b, fds[BUSY], GET("/hello") GET("/later"));
	bed_say(&b, fds[BLOCKED], GET("/big?2000000"));
	bed_say(&b, fds[PIPELINED], GET("/hello") GET("/big?2000000") GET("/hello"));
	bed_say(&b, fds[LINGERING], "bad\r\n\r\n");
	BED_UNTIL(&b, b.later != NULL && b.n_handled == 6);
	expect_answers(&b, fds[LINGERING], &t[LINGERING], "400 ");
	brood_http_drain(b.http);
	ck_assert_uint_eq(b.n_closed, 0);
	bed_say(&b, fds[INSIDE], "P/1.1\r\n" H "\r\n");
	expect_last(&b, fds[INSIDE], &t[INSIDE]);
	bed_answer_later(&b);
	expect_last(&b, fds[BUSY], &t[BUSY]);
	/* what was answered before the drain has not said so: its next request does */
	expect_answers(&b, fds[BLOCKED], &t[BLOCKED], "200 ");
	bed_say(&b, fds[BLOCKED], GET("/hello"));
	expect_last(&b, fds[BLOCKED], &t[BLOCKED]);
	expect_last(&b, fds[PIPELINED], &t[PIPELINED]);
	ck_assert_uint_eq(b.n_drained, 0);
	(void)close(fds[LINGERING]);
	BED_UNTIL(&b, b.n_drained == 1);
	ck_assert_uint_eq(b.n_closed, N);
	text_free(&t[LINGERING]);
	bed_close(&b);
}
END_TEST

START_TEST(a_drain_closes_idle_connections_last)
{
	struct text t = {0};
	struct bed b;
	int idle, used;

	bed_open(&b, &(struct brood_http_options){.drain_idle_ms = 300});
	idle = bed_connect(&b);
	used = bed_connect(&b);
	bed_say(&b, idle, GET("/hello"));
	bed_say(&b, used, GET("/hello"));
	BED_UNTIL(&b, b.n_served == 2);
	brood_http_drain(b.http);
	ck_assert_uint_eq(b.n_closed, 0);
	bed_say(&b, used, GET("/hello") GET("/hello"));
	expect_last(&b, used, &t);
	expect_end(&b, idle, "200 ");
	BED_UNTIL(&b, b.n_drained == 1);
	bed_close(&b);
}
END_TEST

START_TEST(a_connection_that_comes_while_draining_is_served_once)
{
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(&b, NULL);
	fd = bed_connect(&b);
	brood_http_drain(b.http);
	bed_say(&b, fd, GET("/stream?3"));
	expect_last(&b, fd, &t);
	BED_UNTIL(&b, b.n_drained == 1);
	bed_close(&b);
}
END_TEST

static void
free_server(void *data)
{
	struct bed *b = data;

	b->n_drained++;
	brood_http_free(b->http);
	b->http = NULL;
}

static void
answer_and_free(struct brood_request *r, void *data)
{
	(void)brood_respond(r, 200, NULL, "x", 1);
	free_server(data);
}

START_TEST(a_server_may_be_freed_by_what_it_calls)
{
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = answer_and_free});
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/") GET("/"));
	bed_read_to_end(&b, fd, &t);
	ck_assert_uint_eq(b.n_drained, 1);
	ck_assert_uint_eq(b.n_closed, 1);
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

static void
serve_another(struct brood_request *r, void *data)
{
	struct bed *b = data;

	if (strcmp(brood_request_target(r), "/first") == 0)
		b->last_result = bed_connect(b);
	if (strcmp(brood_request_target(r), "/first") == 0)
		bed_say(b, b->last_result, GET("/other"));
	(void)brood_respond(r, 200, NULL, "x", 1);
}

START_TEST(a_handler_may_serve_another_connection)
{
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = serve_another});
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/first") GET("/second") GET("/third"));
	(void)shutdown(fd, SHUT_WR);
	expect_end(&b, fd, "200 200 200 ");
	(void)shutdown(b.last_result, SHUT_WR);
	expect_end(&b, b.last_result, "200 ");
	bed_close(&b);
}
END_TEST

/* --- no memory ------------------------------------------------------------------------------- */

static const char everything[] =
    GET("/hello") "POST /echo HTTP/1.1\r\n" H
                  "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n" GET("/stream?2")
                      GET("/timer") GET("/hello");

/* With the n-th allocation failing: whatever comes back are whole answers, and the server goes on. */
static bool
try_without_memory(unsigned long n, bool in_tasks)
{
	char list[256];
	struct text t = {0};
	struct bed b;
	bool came_to_it;
	int fd;

	bed_open(&b, &(struct brood_http_options){.in_tasks = in_tasks});
	mem_fail_at(n, 1);
	fd = bed_connect(&b);
	bed_send(&b, fd, everything, 40);
	bed_turn(&b);
	bed_send(&b, fd, everything + 40, sizeof everything - 41);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	came_to_it = mem_calls() >= n;
	mem_fail_at(0, 0);
	answers_list(&t, 0, list, sizeof list);
	ck_assert_ptr_null(strchr(list, '?'));
	if (!came_to_it)
		ck_assert_str_eq(list, "200 200 200 200 200 ");
	(void)close(fd);
	text_free(&t);
	fd = bed_connect(&b);
	bed_say(&b, fd, everything);
	(void)shutdown(fd, SHUT_WR);
	expect_end(&b, fd, "200 200 200 200 200 ");
	bed_close(&b);
	return came_to_it;
}

START_TEST(without_memory_one_connection_suffers)
{
	unsigned long n = 1;

	while (try_without_memory(n, _i == 1)) {
		n++;
		ck_assert_uint_lt(n, 500);
	}
	ck_assert_uint_gt(n, 5);
}
END_TEST

START_TEST(no_server_without_memory_or_handler)
{
	struct brood_http_options o = {0};
	struct brood_loop *loop = brood_loop_new();

	errno = 0;
	ck_assert_ptr_null(brood_http_new(loop, &o));
	ck_assert_int_eq(errno, EINVAL);
	o.on_request = answer_and_free;
	mem_fail_at(1, 1);
	ck_assert_ptr_null(brood_http_new(loop, &o));
	ck_assert_int_eq(errno, ENOMEM);
	mem_fail_at(0, 0);
	brood_http_free(NULL);
	brood_loop_free(loop);
}
END_TEST

/* --- in tasks -------------------------------------------------------------------------------- */

static void
sleep_and_answer(struct brood_request *r, void *data)
{
	struct bed *b = data;

	ck_assert_ptr_nonnull(brood_self());
	b->last_result = brood_sleep(5);
	(void)brood_respond(r, 200, NULL, "slept", 5);
}

START_TEST(handlers_sleep_side_by_side)
{
	enum { N = 50 };
	struct bed b;
	int fds[N];

	bed_open(
	    &b, &(struct brood_http_options){.on_request = sleep_and_answer, .in_tasks = true});
	for (int i = 0; i < N; i++) {
		fds[i] = bed_connect(&b);
		bed_say(&b, fds[i], GET("/1") GET("/2"));
		(void)shutdown(fds[i], SHUT_WR);
	}
	for (int i = 0; i < N; i++)
		expect_end(&b, fds[i], "200 200 ");
	ck_assert_uint_eq(b.n_served, 2 * N);
	bed_close(&b);
}
END_TEST

static struct brood_task *writer;

static void
write_much(struct brood_request *r, void *data)
{
	static char piece[FLOOD_PIECE];
	struct bed *b = data;
	int result = brood_respond_begin(r, 200, NULL, NULL, NULL);

	writer = brood_self();
	for (int i = 0; i < 300 && result == 0; i++)
		result = brood_respond_write(r, piece, sizeof piece);
	b->last_result = result;
	writer = NULL;
	(void)brood_respond_end(r);
}

START_TEST(in_a_task_a_write_waits_for_room)
{
	struct text t = {0};
	struct answer a;
	struct bed b;
	size_t at = 0;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = write_much, .in_tasks = true});
	fd = bed_connect(&b);
	b.last_result = 1;
	bed_say(&b, fd, GET("/"));
	turn_for(&b, 0.03);
	ck_assert_uint_eq(b.n_served, 0);
	ck_assert_int_eq(b.last_result, 1);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	ck_assert_int_eq(b.last_result, 0);
	ck_assert(answer_take(&t, &at, false, &a));
	ck_assert_uint_eq(a.body_len, 300 * FLOOD_PIECE);
	free(a.body);
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

static int
write_a_share(void *arg)
{
	static char piece[FLOOD_PIECE];
	int result = 0;

	for (int i = 0; i < 300 && result == 0; i++) {
		result = brood_respond_write(arg, piece, sizeof piece);
		if (result == 0)
			result = brood_yield();
	}
	return result;
}

static void
write_by_two_tasks(struct brood_request *r, void *data)
{
	struct bed *b = data;
	struct brood_task *tasks[2];

	(void)brood_respond_begin(r, 200, NULL, NULL, NULL);
	for (int i = 0; i < 2; i++)
		tasks[i] = brood_go(NULL, 0, write_a_share, r);
	b->last_result = brood_all(tasks, 2);
	(void)brood_respond_end(r);
}

START_TEST(two_tasks_may_write_to_one_client)
{
	struct text t = {0};
	struct answer a;
	struct bed b;
	size_t at = 0;
	int fd;

	bed_open(
	    &b, &(struct brood_http_options){.on_request = write_by_two_tasks, .in_tasks = true});
	fd = bed_connect(&b);
	bed_say(&b, fd, GET("/"));
	turn_for(&b, 0.03);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	ck_assert_int_eq(b.last_result, 0);
	ck_assert(answer_take(&t, &at, false, &a));
	ck_assert_uint_eq(a.body_len, 600 * FLOOD_PIECE);
	free(a.body);
	(void)close(fd);
	text_free(&t);
	bed_close(&b);
}
END_TEST

static int shared[2]; /* results; 1: the task has not ended */

static int
write_a_share_0(void *arg)
{
	shared[0] = write_a_share(arg);
	return 0;
}

static int
write_a_share_1(void *arg)
{
	shared[1] = write_a_share(arg);
	return 0;
}

static void
begin_two_tasks(struct brood_request *r, void *data)
{
	struct bed *b = data;

	b->later = r;
	(void)brood_respond_begin(r, 200, NULL, NULL, NULL);
	shared[0] = shared[1] = 1;
	brood_detach(brood_go(b->loop, 0, write_a_share_0, r));
	brood_detach(brood_go(b->loop, 0, write_a_share_1, r));
}

/* In the second round the tasks have been woken already, since the client has left. */
START_TEST(tasks_that_wait_hear_that_the_request_was_answered)
{
	for (int i = 0; i < 2; i++) {
		struct bed b;
		int fd;

		bed_open(&b, &(struct brood_http_options){.on_request = begin_two_tasks});
		fd = bed_connect(&b);
		bed_say(&b, fd, GET("/"));
		turn_for(&b, 0.03);
		brood_enter(b.loop);
		if (i == 1) {
			brood_http_free(b.http);
			b.http = NULL;
		}
		brood_respond_abort(b.later);
		b.later = NULL;
		brood_leave(b.loop);
		ck_assert_int_eq(shared[0], -EBADF);
		ck_assert_int_eq(shared[1], -EBADF);
		(void)close(fd);
		bed_close(&b);
	}
}
END_TEST

START_TEST(a_task_that_waits_for_room_can_be_ended)
{
	static const int results[] = {-EPIPE, -ECANCELED, -EPIPE};

	for (int i = 0; i < 3; i++) {
		struct bed b;
		int fd;

		bed_open(
		    &b, &(struct brood_http_options){.on_request = write_much, .in_tasks = true});
		fd = bed_connect(&b);
		b.last_result = 1;
		bed_say(&b, fd, GET("/"));
		BED_UNTIL(&b, writer != NULL);
		turn_for(&b, 0.02);
		brood_enter(b.loop);
		if (i == 0)
			(void)close(fd);
		if (i > 0)
			brood_cancel(writer);
		if (i == 2) { /* both at once: the server goes before the task has heard */
			brood_http_free(b.http);
			b.http = NULL;
		}
		brood_leave(b.loop);
		BED_UNTIL(&b, b.last_result != 1);
		if (i < 2)
			ck_assert_int_eq(b.last_result, results[i]);
		ck_assert_int_lt(b.last_result, 0);
		bed_close(&b);
		if (i > 0)
			(void)close(fd);
	}
}
END_TEST

static double handled_s;

/* Longer than any client waits. */
static void
sleep_for_an_hour(struct brood_request *r, void *data)
{
	struct bed *b = data;

	b->n_handled++;
	handled_s = bed_seconds();
	b->last_result = brood_sleep(3600000);
	ck_assert_int_eq(brood_sleep(1), b->last_result);
	(void)brood_respond(r, 200, NULL, "slept", 5);
}

static int
begin_to_sleep(struct bed *b, const char *requests)
{
	int fd;

	bed_open(
	    b, &(struct brood_http_options){.on_request = sleep_for_an_hour, .in_tasks = true});
	fd = bed_connect(b);
	b->last_result = 1;
	bed_say(b, fd, requests);
	BED_UNTIL(b, b->n_handled == 1);
	return fd;
}

START_TEST(the_task_of_a_client_that_has_left_is_cancelled)
{
	static const char *const requests[] = {GET("/"), GET("/") "GET /next HT"};

	for (int i = 0; i < 4; i++) {
		struct bed b;
		int fd = begin_to_sleep(&b, requests[i % 2]);

		/* Half of them close only their side, which counts after a moment. */
		BED_UNTIL(&b, i < 2 || bed_seconds() > handled_s + 0.2);
		(void)shutdown(fd, i < 2 ? SHUT_RDWR : SHUT_WR);
		BED_UNTIL(&b, b.last_result != 1);
		ck_assert_int_eq(b.last_result, -ECANCELED);
		(void)close(fd);
		bed_close(&b);
	}
}
END_TEST

START_TEST(a_client_that_only_ends_its_side_cancels_nothing)
{
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(
	    &b, &(struct brood_http_options){.on_request = sleep_and_answer, .in_tasks = true});
	fd = bed_connect(&b);
	ck_assert_int_eq(
	    send(fd, GET("/checked"), sizeof GET("/checked") - 1, 0), sizeof GET("/checked") - 1);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	ck_assert_ptr_nonnull(strstr(t.data, "slept"));
	ck_assert_int_eq(b.last_result, 0);
	text_free(&t);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

static void
answer_and_sleep(struct brood_request *r, void *data)
{
	struct bed *b = data;

	(void)brood_respond(r, 200, NULL, "soon", 4);
	b->last_result = brood_sleep(5);
}

START_TEST(a_task_goes_on_behind_its_answer)
{
	struct bed b;
	int fd;

	bed_open(
	    &b, &(struct brood_http_options){.on_request = answer_and_sleep, .in_tasks = true});
	fd = bed_connect(&b);
	b.last_result = 1;
	bed_say(&b, fd, GET("/"));
	BED_UNTIL(&b, b.n_served == 1);
	(void)close(fd);
	BED_UNTIL(&b, b.last_result != 1);
	ck_assert_int_eq(b.last_result, 0);
	bed_close(&b);
}
END_TEST

/* --- the wheel ------------------------------------------------------------------------------- */

enum { NODES = 300 };

static struct {
	struct wheel_node node;
	uint64_t asked_ms, came_ms;
	bool is_removed;
} nodes[NODES];
static struct brood_loop *wheel_loop;
static unsigned n_came;

static void
on_due(struct wheel_node *node)
{
	size_t i = (size_t)((char *)node - (char *)nodes) / sizeof nodes[0];

	nodes[i].came_ms = brood_now(wheel_loop);
	n_came++;
}

START_TEST(deadlines_pass_never_early_and_each_once)
{
	unsigned n_wanted = 0;
	struct wheel w;
	struct bed b;

	bed_open(&b, NULL);
	wheel_loop = b.loop;
	ck_assert_int_eq(wheel_open(&w, b.loop, on_due), 0);
	uv_ref((uv_handle_t *)&w.timer); /* there is nothing else that would keep the loop going */
	srand(1);
	for (unsigned i = 0; i < NODES; i++) {
		/* some are put off, some brought forward, some taken out, some further than the wheel */
		uint64_t first = brood_now(b.loop) + (uint64_t)(rand() % 600);

		wheel_set(&w, &nodes[i].node, i % 5 == 0 ? first + 200000 : first);
		nodes[i].asked_ms = i % 3 == 0 ? first + 150 : i % 3 == 1 ? first / 2 : first;
		wheel_set(&w, &nodes[i].node, i % 7 == 0 ? WHEEL_NEVER : nodes[i].asked_ms);
		nodes[i].is_removed = i % 7 == 0 || i % 11 == 0;
		if (i % 11 == 0)
			wheel_remove(&nodes[i].node);
		n_wanted += !nodes[i].is_removed;
	}
	BED_UNTIL(&b, n_came == n_wanted);
	turn_for(&b, 0.2);
	ck_assert_uint_eq(n_came, n_wanted);
	for (unsigned i = 0; i < NODES; i++) {
		ck_assert(nodes[i].is_removed == (nodes[i].came_ms == 0));
		ck_assert(nodes[i].is_removed || nodes[i].came_ms >= nodes[i].asked_ms);
		wheel_remove(&nodes[i].node);
	}
	wheel_close(&w, NULL);
	bed_close(&b);
}
END_TEST

START_TEST(a_wheel_with_nothing_near_rests)
{
	struct wheel w;
	struct bed b;

	bed_open(&b, NULL);
	wheel_loop = b.loop;
	ck_assert_int_eq(wheel_open(&w, b.loop, on_due), 0);
	ck_assert(!uv_is_active((uv_handle_t *)&w.timer));
	wheel_set(&w, &nodes[0].node, brood_now(b.loop) + 40000);
	ck_assert(uv_is_active((uv_handle_t *)&w.timer));
	ck_assert_int_eq(uv_has_ref((uv_handle_t *)&w.timer), 0);
	ck_assert_uint_ge(uv_timer_get_due_in(&w.timer), 40000);
	wheel_remove(&nodes[0].node);
	wheel_close(&w, NULL);
	bed_close(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("http_life");
	TCase *tc = tcase_create("http_life");
	SRunner *sr = srunner_create(s);
	int failed;

	suite_add_tcase(s, tc);
	tcase_add_loop_test(tc, one_request_needs_no_handle, 0, 2);
	tcase_add_test(tc, a_silent_connection_is_forgotten_although_a_child_has_its_socket);
	tcase_add_test(tc, a_handler_may_close_connections_that_arrived_with_its_own);
	tcase_add_test(tc, the_server_takes_a_descriptor_over_from_tasks);
	tcase_add_test(tc, a_server_without_connections_hides_no_deadlock);
	tcase_add_test(tc, who_is_too_slow_is_told_so);
	tcase_add_test(tc, a_request_gets_its_time_once_however_it_comes);
	tcase_add_test(tc, a_body_that_keeps_coming_is_not_late);
	tcase_add_test(tc, nobody_is_called_slow_while_the_loop_was_held_up);
	tcase_add_test(tc, each_request_puts_the_end_of_an_idle_connection_off);
	tcase_add_test(tc, who_writes_faster_than_the_client_reads_is_held_up);
	tcase_add_test(tc, an_answer_of_any_size_arrives);
	tcase_add_test(tc, who_waits_for_room_hears_of_the_end);
	tcase_add_test(tc, a_request_outlives_its_connection);
	tcase_add_test(tc, a_client_that_ended_its_side_is_called_gone_and_answered);
	tcase_add_test(tc, a_forgotten_request_is_named_once_without_its_query);
	tcase_add_test(tc, a_request_outlives_its_server);
	tcase_add_test(tc, a_descriptor_is_taken_also_when_it_cannot_be_served);
	tcase_add_test(tc, a_drain_without_connections_is_done_at_once);
	tcase_add_test(tc, a_drain_finishes_what_is_there);
	tcase_add_test(tc, a_drain_closes_idle_connections_last);
	tcase_add_test(tc, a_connection_that_comes_while_draining_is_served_once);
	tcase_add_test(tc, a_server_may_be_freed_by_what_it_calls);
	tcase_add_test(tc, a_handler_may_serve_another_connection);
	tcase_add_loop_test(tc, without_memory_one_connection_suffers, 0, 2);
	tcase_add_test(tc, no_server_without_memory_or_handler);
	tcase_add_test(tc, handlers_sleep_side_by_side);
	tcase_add_test(tc, in_a_task_a_write_waits_for_room);
	tcase_add_test(tc, two_tasks_may_write_to_one_client);
	tcase_add_test(tc, tasks_that_wait_hear_that_the_request_was_answered);
	tcase_add_test(tc, a_task_that_waits_for_room_can_be_ended);
	tcase_add_test(tc, the_task_of_a_client_that_has_left_is_cancelled);
	tcase_add_test(tc, a_client_that_only_ends_its_side_cancels_nothing);
	tcase_add_test(tc, a_task_goes_on_behind_its_answer);
	tcase_add_test(tc, deadlines_pass_never_early_and_each_once);
	tcase_add_test(tc, a_wheel_with_nothing_near_rests);
	ignore_stalls();
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
