/* http_stream: bodies that are read while they come, their limits, and connections that leave HTTP. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "httpbed.h"
#include "steady_clock.h"

#define H          "Host: t\r\n"
#define GET_NEXT   "GET /next HTTP/1.1\r\n" H "\r\n"
#define UPLOAD     "POST /upload HTTP/1.1\r\n" H
#define CHUNKED    "Transfer-Encoding: chunked\r\n\r\n"
#define UPGRADE    "GET /chat HTTP/1.1\r\n" H "Connection: Upgrade\r\nUpgrade: echo\r\n"
#define MANY       ((size_t)3 << 20)
#define ANSWER_MAX 256

static char seen[ANSWER_MAX]; /* the body's beginning */
static size_t n_seen;
static ssize_t last; /* result of brood_request_read() */
static bool holds; /* the handler does not read yet */

static bool
is_upload(const struct brood_request *r, void *arg)
{
	ck_assert_str_eq(arg, "arg");
	return strcmp(brood_request_target(r), "/upload") == 0;
}

static void
note(const char *data, size_t len)
{
	size_t n_wrong = 0;

	for (size_t i = 0; i < len; i++, n_seen++) {
		if (n_seen + 1 < sizeof seen)
			seen[n_seen] = data[i];
		else
			n_wrong += data[i] != (char)(n_seen % 251);
	}
	ck_assert_uint_eq(n_wrong, 0);
}

static void
answer(struct brood_request *r)
{
	int status = last == 0 ? 200 : last == -ETIMEDOUT ? 408 : last == -ENOMEM ? 503 : 400;

	(void)brood_respond(r, status, NULL, "x", 1);
}

static void
read_in_task(struct brood_request *r, void *data)
{
	char piece[5000];

	(void)data;
	while (holds)
		(void)brood_yield();
	while ((last = brood_request_read(r, piece, sizeof piece)) > 0)
		note(piece, (size_t)last);
	if (strcmp(brood_request_target(r), "/upload") == 0)
		ck_assert_str_eq(brood_request_body(r, NULL), "");
	answer(r);
}

static void
read_what_is_there(struct brood_request *r, void *arg)
{
	char piece[5000];

	while ((last = brood_request_read(r, piece, sizeof piece)) > 0)
		note(piece, (size_t)last);
	if (last == -EAGAIN)
		ck_assert_str_eq(arg, "more");
	else
		answer(r);
}

static void
read_by_callback(struct brood_request *r, void *data)
{
	(void)data;
	brood_request_on_body(r, read_what_is_there, "more");
	read_what_is_there(r, "more");
}

static void
open_bed(struct bed *b, bool in_tasks)
{
	bed_open(b, &(struct brood_http_options){
	                .on_request = in_tasks ? read_in_task : read_by_callback,
	                .in_tasks = in_tasks,
	                .body_max = 10,
	                .idle_ms = 200,
	            });
	brood_http_stream(b->http, is_upload, "arg");
	memset(seen, 0, sizeof seen);
	n_seen = 0;
	last = 1;
}

static void
expect_answers(struct bed *b, int fd, const char *statuses)
{
	struct text t = {0};
	char list[256] = "";

	BED_UNTIL(b, strcmp(list, statuses) == 0)
	{
		bed_read(fd, &t);
		answers_list(&t, 0, list, sizeof list);
	}
	text_free(&t);
}

/* --- reading --------------------------------------------------------------------------------- */

START_TEST(a_body_is_read_while_it_comes)
{
	static const char *const parts[][2] = {
	    {UPLOAD "Content-Length: 12\r\n\r\nfirst,", "second" GET_NEXT},
	    {UPLOAD CHUNKED "6;a=b\r\nfirst,\r\n", "6\r\nsecond\r\n0\r\nT: x\r\n\r\n" GET_NEXT},
	};

	struct bed b;
	int fd;

	open_bed(&b, _i % 2 == 0);
	fd = bed_connect(&b);
	bed_say(&b, fd, parts[_i / 2][0]);
	BED_UNTIL(&b, n_seen == 6);
	ck_assert_str_eq(seen, "first,");
	bed_say(&b, fd, parts[_i / 2][1]);
	expect_answers(&b, fd, "200 200 ");
	ck_assert_str_eq(seen, "first,second");
	(void)close(fd);
	bed_close(&b);
}
END_TEST

static char *
long_upload(size_t *ret_len)
{
	char *all = malloc(MANY + 100);
	size_t n = (size_t)sprintf(all, UPLOAD "Content-Length: %zu\r\n\r\n", MANY);

	for (size_t i = 0; i < MANY; i++)
		all[n + i] = (char)(i % 251);
	*ret_len = n + MANY;
	return all;
}

START_TEST(a_stream_has_any_length)
{
	size_t len;
	char *all = long_upload(&len);

	for (int i = 0; i < 2; i++) {
		struct bed b;
		int fd;

		open_bed(&b, i == 0);
		fd = bed_connect(&b);
		bed_send(&b, fd, all, len);
		bed_say(&b, fd, GET_NEXT);
		expect_answers(&b, fd, "200 200 ");
		ck_assert_uint_eq(n_seen, MANY);
		(void)close(fd);
		bed_close(&b);
	}
	free(all);
}
END_TEST

/* The client can fill the buffers of the socket, 64 KiB of the server, and one read more. */
START_TEST(a_handler_that_does_not_read_holds_up_the_client)
{
	size_t len, at = 0;
	char *all = long_upload(&len);
	int fd, size = 4096, idle = 0;
	struct bed b;

	open_bed(&b, true);
	holds = true;
	fd = bed_connect(&b);
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
	while (idle < 50) {
		ssize_t n = send(fd, all + at, len - at, MSG_DONTWAIT | MSG_NOSIGNAL);

		at += n > 0 ? (size_t)n : 0;
		idle = n > 0 ? 0 : idle + 1;
		bed_turn(&b);
	}
	ck_assert_uint_ge(at, 65536);
	ck_assert_uint_le(at, 65536 + 16384 + 65536);
	holds = false;
	bed_send(&b, fd, all + at, len - at);
	expect_answers(&b, fd, "200 ");
	ck_assert_uint_eq(n_seen, MANY);
	free(all);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

START_TEST(a_body_that_does_not_come_is_an_error)
{
	static const struct {
		const char *request, *more;
		int error;
		const char *statuses;
	} rows[] = {
	    {UPLOAD "Content-Length: 12\r\n\r\nfirst", "", -ETIMEDOUT, "408 "},
	    {UPLOAD CHUNKED "5\r\nfirst\r\n", "x\r\n", -EBADMSG, "400 "},
	    /* The server refuses these before it hands them out. */
	    {UPLOAD CHUNKED "x\r\n", "", 1, "400 "},
	    {UPLOAD "Transfer-Encoding: gzip\r\n\r\nfirst", "", 1, "501 "},
	};

	struct text t = {0};
	char list[64];
	struct bed b;
	int fd;

	open_bed(&b, _i % 2 == 0);
	fd = bed_connect(&b);
	bed_say(&b, fd, rows[_i / 2].request);
	BED_UNTIL(&b, n_seen == 5 || rows[_i / 2].error == 1);
	bed_say(&b, fd, rows[_i / 2].more);
	bed_read_to_end(&b, fd, &t);
	answers_list(&t, 0, list, sizeof list);
	ck_assert_str_eq(list, rows[_i / 2].statuses);
	ck_assert_int_eq(last, rows[_i / 2].error);
	text_free(&t);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

START_TEST(a_client_that_leaves_ends_the_reading)
{
	struct bed b;
	int fd;

	open_bed(&b, _i % 2 == 0);
	fd = bed_connect(&b);
	bed_say(&b, fd, UPLOAD "Content-Length: 12\r\n\r\nfirst");
	BED_UNTIL(&b, n_seen == 5);
	/* Half a request needs no answer, so the end of one side is enough. */
	(void)shutdown(fd, _i < 2 ? SHUT_WR : SHUT_RDWR);
	BED_UNTIL(&b, b.n_closed == 1);
	ck_assert_int_eq(last, -EPIPE);
	ck_assert_uint_eq(b.n_served, 0);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

START_TEST(continue_is_said_when_the_handler_reads)
{
	struct text t = {0};
	char list[64];
	struct bed b;
	int fd;

	open_bed(&b, true);
	holds = true;
	fd = bed_connect(&b);
	bed_say(&b, fd, UPLOAD "Content-Length: 5\r\nExpect: 100-continue\r\n\r\n");
	/* The client is not called silent while nobody has asked it to go on. */
	for (double end = bed_seconds() + 0.5; bed_seconds() < end;)
		bed_turn(&b);
	bed_read(fd, &t);
	ck_assert_uint_eq(t.len, 0);
	holds = false;
	BED_UNTIL(&b,
	    (bed_read(fd, &t), answers_list(&t, 0, list, sizeof list), strcmp(list, "100 ") == 0));
	bed_say(&b, fd, "first");
	BED_UNTIL(&b, (bed_read(fd, &t), answers_list(&t, 0, list, sizeof list),
	                  strcmp(list, "100 200 ") == 0));
	ck_assert_str_eq(seen, "first");
	text_free(&t);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

static void
answer_at_once(struct brood_request *r, void *data)
{
	(void)data;
	(void)brood_respond(r, 403, NULL, "no", 2);
}

START_TEST(an_answer_may_come_before_the_body)
{
	size_t len;
	char *all = long_upload(&len);

	for (int i = 0; i < 2; i++) {
		struct text t = {0};
		struct answer a;
		size_t at = 0;
		struct bed b;
		int fd;

		bed_open(&b,
		    &(struct brood_http_options){.on_request = answer_at_once, .in_tasks = i == 1});
		brood_http_stream(b.http, is_upload, "arg");
		fd = bed_connect(&b);
		bed_send(&b, fd, all, len);
		bed_read_to_end(&b, fd, &t);
		ck_assert(!t.broken);
		ck_assert(answer_take(&t, &at, false, &a));
		ck_assert_int_eq(a.status, 403);
		ck_assert(a.closes);
		free(a.body);
		text_free(&t);
		(void)close(fd);
		bed_close(&b);
	}
	free(all);
}
END_TEST

/* Sends back what it reads, so that neither side may wait for the other to end. */
static void
echo(struct brood_request *r, void *data)
{
	char piece[5000];
	ssize_t n;

	(void)data;
	(void)brood_respond_begin(r, 200, NULL, NULL, NULL);
	while ((n = brood_request_read(r, piece, sizeof piece)) > 0)
		if (brood_respond_write(r, piece, (size_t)n) < 0)
			break;
	last = n;
	(void)brood_respond_end(r);
}

START_TEST(a_body_may_be_answered_while_it_comes)
{
	size_t len, at = 0, sent = 0;
	char *all = long_upload(&len);
	struct text t = {0};
	struct answer a;
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = echo, .in_tasks = true});
	brood_http_stream(b.http, is_upload, "arg");
	fd = bed_connect(&b);
	BED_UNTIL(&b, (bed_read(fd, &t), t.ended))
	{
		ssize_t n = send(fd, all + sent, len - sent, MSG_DONTWAIT | MSG_NOSIGNAL);

		sent += n > 0 ? (size_t)n : 0;
	}
	ck_assert_int_eq(last, 0);
	ck_assert(answer_take(&t, &at, false, &a));
	ck_assert_uint_eq(a.body_len, MANY);
	ck_assert_mem_eq(a.body, all + len - MANY, MANY);
	free(a.body);
	free(all);
	text_free(&t);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

static void
read_whole(struct brood_request *r, void *data)
{
	char part[3];

	(void)data;
	last = brood_request_read(r, part, sizeof part);
	note(part, (size_t)last);
	ck_assert_str_eq(brood_request_body(r, NULL), "whole");
	ck_assert_int_eq(brood_request_read(r, part, sizeof part), 2);
	ck_assert_int_eq(brood_request_read(r, part, sizeof part), 0);
	(void)brood_respond(r, 200, NULL, NULL, 0);
}

START_TEST(a_body_that_is_whole_can_be_read_as_well)
{
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = read_whole});
	fd = bed_connect(&b);
	n_seen = 0;
	bed_say(&b, fd, UPLOAD "Content-Length: 5\r\n\r\nwhole");
	expect_answers(&b, fd, "200 ");
	ck_assert_str_eq(seen, "who");
	(void)close(fd);
	bed_close(&b);
}
END_TEST

/* --- limits ---------------------------------------------------------------------------------- */

START_TEST(the_limit_of_a_body_can_be_set)
{
	struct bed b;
	int fd;

	open_bed(&b, true);
	fd = bed_connect(&b);
	bed_say(&b, fd, "POST /a HTTP/1.1\r\n" H "Content-Length: 10\r\n\r\n0123456789");
	expect_answers(&b, fd, "200 ");
	brood_http_set_body_max(b.http, 11);
	bed_say(&b, fd, "POST /a HTTP/1.1\r\n" H "Content-Length: 11\r\n\r\n01234");
	for (int i = 0; i < 20; i++)
		bed_turn(&b);
	/* Also below what has come of this one. */
	brood_http_set_body_max(b.http, 2);
	bed_say(&b, fd, "567890");
	expect_answers(&b, fd, "413 ");
	(void)close(fd);
	brood_http_set_body_max(b.http, 0);
	fd = bed_connect(&b);
	bed_say(&b, fd, "POST /a HTTP/1.1\r\n" H "Content-Length: 11\r\n\r\n01234567890");
	expect_answers(&b, fd, "200 ");
	(void)close(fd);
	bed_close(&b);
}
END_TEST

/* --- upgrades -------------------------------------------------------------------------------- */

static int taken;
static const char *protocol;

static void
take(struct brood_request *r, void *data)
{
	struct bed *b = data;

	if (strcmp(brood_request_target(r), "/chat") != 0) {
		(void)brood_respond(r, 200, NULL, "x", 1);
		return;
	}
	ck_assert_int_eq(brood_respond_header(r, "A", "b"), 0);
	taken = brood_request_take_fd(r, protocol);
	/* The task is not that of a client which has left. */
	b->last_result = brood_self() != NULL ? brood_sleep(1) : 0;
}

static int
open_taker(struct bed *b, bool in_tasks, const char *request)
{
	int fd;

	taken = -1;
	protocol = "echo";
	bed_open(b, &(struct brood_http_options){.on_request = take, .in_tasks = in_tasks});
	fd = bed_connect(b);
	b->last_result = 1;
	bed_say(b, fd, request);
	BED_UNTIL(b, b->last_result != 1);
	ck_assert_int_eq(b->last_result, 0);
	return fd;
}

START_TEST(a_connection_can_leave_http)
{
	for (int i = 0; i < 2; i++) {
		struct text t = {0};
		struct answer a;
		size_t at = 0;
		struct bed b;
		int fd = open_taker(&b, i == 0, GET_NEXT UPGRADE "\r\n");

		ck_assert_int_ge(taken, 0);
		ck_assert_int_ne(fcntl(taken, F_GETFL) & O_NONBLOCK, 0);
		ck_assert_uint_eq(b.n_served, 2);
		ck_assert_uint_eq(b.n_closed, 1);
		ck_assert_int_eq(send(taken, "hello", 5, 0), 5);
		ck_assert_int_eq(send(fd, "there", 5, 0), 5);
		bed_read(fd, &t);
		ck_assert(answer_take(&t, &at, false, &a));
		free(a.body);
		ck_assert(answer_take(&t, &at, false, &a));
		ck_assert_int_eq(a.status, 101);
		ck_assert(answer_has(&a, "Connection: Upgrade"));
		ck_assert(answer_has(&a, "Upgrade: echo"));
		ck_assert(answer_has(&a, "A: b"));
		ck_assert_str_eq(t.data + at, "hello");
		text_free(&t);
		/* The server is gone, the connection stays. */
		bed_close(&b);
		bed_read(taken, &t);
		ck_assert_str_eq(t.data, "there");
		ck_assert(!t.ended);
		text_free(&t);
		(void)close(taken);
		(void)close(fd);
	}
}
END_TEST

static void
take_silently(struct brood_request *r, void *data)
{
	struct bed *b = data;

	taken = brood_request_take_fd(r, NULL);
	b->last_result = taken >= 0 ? 0 : taken;
}

START_TEST(without_a_protocol_nothing_is_sent)
{
	struct text t = {0};
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = take_silently});
	fd = bed_connect(&b);
	b.last_result = 1;
	bed_say(&b, fd, "GET / HTTP/1.0\r\n\r\n");
	BED_UNTIL(&b, b.last_result != 1);
	ck_assert_int_ge(taken, 0);
	bed_read(fd, &t);
	ck_assert_uint_eq(t.len, 0);
	(void)close(taken);
	bed_read(fd, &t);
	ck_assert(t.ended);
	(void)close(fd);
	bed_close(&b);
}
END_TEST

START_TEST(an_upgrade_that_cannot_be_is_refused)
{
	static const char *const requests[] = {
	    "GET /chat HTTP/1.1\r\n" H "\r\n", /* the client did not ask */
	    "GET /chat HTTP/1.0\r\nUpgrade: echo\r\n\r\n", /* HTTP/1.0 has none */
	    UPGRADE "\r\nearly", /* the client did not wait */
	    UPGRADE "Content-Length: 1\r\n\r\nxearly",
	};

	for (size_t i = 0; i < 2 * sizeof requests / sizeof requests[0]; i++) {
		struct text t = {0};
		char list[64];
		struct bed b;
		int fd = open_taker(&b, i % 2 == 0, requests[i / 2]);

		ck_assert_int_eq(taken, -EPROTO);
		(void)shutdown(fd, SHUT_WR);
		bed_read_to_end(&b, fd, &t);
		answers_list(&t, 0, list, sizeof list);
		ck_assert_int_eq(strncmp(list, "400 ", 4), 0);
		text_free(&t);
		(void)close(fd);
		bed_close(&b);
	}
}
END_TEST

static void
take_after_the_end(struct brood_request *r, void *data)
{
	struct bed *b = data;

	b->later = r;
}

START_TEST(a_client_that_has_gone_cannot_be_taken)
{
	struct bed b;
	int fd;

	bed_open(&b, &(struct brood_http_options){.on_request = take_after_the_end});
	fd = bed_connect(&b);
	bed_say(&b, fd, UPGRADE "\r\n");
	BED_UNTIL(&b, b.later != NULL);
	(void)close(fd);
	BED_UNTIL(&b, b.n_closed == 1);
	ck_assert_int_eq(brood_request_take_fd(b.later, "echo"), -EPIPE);
	b.later = NULL;
	bed_close(&b);
}
END_TEST

/* --- no memory ------------------------------------------------------------------------------- */

static const char everything[] = UPLOAD CHUNKED "5\r\nfirst\r\n0\r\n\r\n" GET_NEXT;

static bool
try_without_memory(unsigned long n, bool in_tasks)
{
	struct text t = {0};
	char list[64];
	struct bed b;
	bool came_to_it;
	int fd;

	open_bed(&b, in_tasks);
	mem_fail_at(n, 1);
	fd = bed_connect(&b);
	bed_send(&b, fd, everything, 70);
	bed_turn(&b);
	bed_send(&b, fd, everything + 70, sizeof everything - 71);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&b, fd, &t);
	came_to_it = mem_calls() >= n;
	mem_fail_at(0, 0);
	answers_list(&t, 0, list, sizeof list);
	ck_assert_ptr_null(strchr(list, '?'));
	if (!came_to_it)
		ck_assert_str_eq(list, "200 200 ");
	text_free(&t);
	(void)close(fd);
	bed_close(&b);
	return came_to_it;
}

START_TEST(without_memory_one_upload_suffers)
{
	unsigned long n = 1;

	while (try_without_memory(n, _i == 1)) {
		n++;
		ck_assert_uint_lt(n, 500);
	}
	ck_assert_uint_gt(n, 5);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("http_stream");
	TCase *tc = tcase_create("http_stream");
	SRunner *sr = srunner_create(s);
	int failed;

	suite_add_tcase(s, tc);
	tcase_add_loop_test(tc, a_body_is_read_while_it_comes, 0, 4);
	tcase_add_test(tc, a_stream_has_any_length);
	tcase_add_test(tc, a_handler_that_does_not_read_holds_up_the_client);
	tcase_add_loop_test(tc, a_body_that_does_not_come_is_an_error, 0, 8);
	tcase_add_loop_test(tc, a_client_that_leaves_ends_the_reading, 0, 4);
	tcase_add_test(tc, continue_is_said_when_the_handler_reads);
	tcase_add_test(tc, an_answer_may_come_before_the_body);
	tcase_add_test(tc, a_body_may_be_answered_while_it_comes);
	tcase_add_test(tc, a_body_that_is_whole_can_be_read_as_well);
	tcase_add_test(tc, the_limit_of_a_body_can_be_set);
	tcase_add_test(tc, a_connection_can_leave_http);
	tcase_add_test(tc, without_a_protocol_nothing_is_sent);
	tcase_add_test(tc, an_upgrade_that_cannot_be_is_refused);
	tcase_add_test(tc, a_client_that_has_gone_cannot_be_taken);
	tcase_add_loop_test(tc, without_memory_one_upload_suffers, 0, 2);
	ignore_stalls();
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
