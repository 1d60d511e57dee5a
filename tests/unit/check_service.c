/* service: brood_serve(), from its start to its exit code. The client is in the same loop. */
#include <arpa/inet.h>
#include <check.h>
#include <dlfcn.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "brood.h"

static struct {
	struct brood_worker *worker;
	int client;
	char answer[4096];
	size_t len;
	unsigned requests;
	bool answers_never;
	struct brood_request *kept; /* never answered, so it lives for ever */
} t;

static int
connect_to(int port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	a.sin_port = htons((uint16_t)port);
	ck_assert_int_eq(connect(fd, (struct sockaddr *)&a, sizeof a), 0);
	return fd;
}

static void
on_request(struct brood_request *r, void *data)
{
	ck_assert_ptr_eq(data, &t);
	t.requests++;
	if (brood_self() != NULL)
		ck_assert_int_eq(brood_sleep(1), 0);
	if (t.answers_never)
		t.kept = r;
	else
		ck_assert_int_eq(brood_respond(r, 200, "text/plain", "hello\n", 6), 0);
}

/* When the answer is there the worker is told to end, and the connection is asked once more. */
static void
look(struct brood_loop *loop, void *arg)
{
	ssize_t n = recv(t.client, t.answer + t.len, sizeof t.answer - 1 - t.len, MSG_DONTWAIT);

	(void)arg;
	(void)loop;
	if (n <= 0)
		return;
	t.len += (size_t)n;
	if (t.requests == 1 && strstr(t.answer, "hello\n") != NULL) {
		t.len = 0;
		brood_worker_drain(t.worker);
		ck_assert_int_eq(send(t.client, "GET / HTTP/1.1\r\nHost: t\r\n\r\n", 27, 0), 27);
	}
}

static int
begin(struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	brood_id id = brood_set_interval(loop, 1, look, NULL);

	ck_assert_ptr_eq(data, &t);
	ck_assert_ptr_nonnull(http);
	t.worker = w;
	t.client = connect_to(brood_worker_port(w));
	ck_assert_int_eq(send(t.client, "GET / HTTP/1.1\r\nHost: t\r\n\r\n", 27, 0), 27);
	ck_assert_uint_ne(id, 0);
	brood_unref(loop, id);
	return 0;
}

static void
serve_and_drain(bool in_tasks)
{
	const struct brood_service s = {
	    .on_request = on_request, .data = &t, .on_start = begin, .in_tasks = in_tasks};

	ck_assert_int_eq(brood_serve(&s), 0);
	ck_assert_uint_eq(t.requests, 2);
	while (recv(t.client, t.answer + t.len, 1, MSG_DONTWAIT) == 1)
		t.len++;
	t.answer[t.len] = '\0';
	ck_assert_ptr_nonnull(strstr(t.answer, "Connection: close\r\n"));
	close(t.client);
}

START_TEST(it_serves_and_drains_without_losing_a_request)
{
	serve_and_drain(false);
}
END_TEST

START_TEST(the_same_in_tasks)
{
	serve_and_drain(true);
}
END_TEST

static void
stop_now(struct brood_loop *loop, void *arg)
{
	(void)arg;
	brood_stop(loop, 7);
}

static int
begin_without_answer(
    struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	brood_id id = brood_set_timeout(loop, 50, stop_now, NULL);

	t.answers_never = true;
	ck_assert_uint_ne(id, 0);
	return begin(loop, w, http, data);
}

static void
stop_at_answer(struct brood_loop *loop, void *arg)
{
	look(loop, arg);
	if (t.len > 0)
		brood_stop(loop, 0);
}

static int
begin_with_limit(
    struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	static const char request[] = "POST / HTTP/1.1\r\nHost: t\r\nContent-Length: 4\r\n\r\n1234";

	(void)data;
	brood_http_set_body_max(http, 3);
	t.client = connect_to(brood_worker_port(w));
	ck_assert_int_eq(send(t.client, request, sizeof request - 1, 0), sizeof request - 1);
	ck_assert_uint_ne(brood_set_interval(loop, 1, stop_at_answer, NULL), 0);
	return 0;
}

START_TEST(start_may_set_the_limit_of_bodies)
{
	const struct brood_service s = {
	    .on_request = on_request, .data = &t, .on_start = begin_with_limit};

	ck_assert_int_eq(brood_serve(&s), 0);
	ck_assert_int_eq(strncmp(t.answer, "HTTP/1.1 413 ", 13), 0);
	ck_assert_uint_eq(t.requests, 0);
	close(t.client);
}
END_TEST

static void
begin_drain(struct brood_loop *loop, void *arg)
{
	if (t.kept == NULL)
		return;
	brood_clear(loop, *(brood_id *)arg);
	brood_worker_drain(t.worker);
}

static void
answer_at_drain(struct brood_worker *w, uint64_t deadline_ms, void *data)
{
	(void)w;
	(void)deadline_ms;
	ck_assert_ptr_eq(data, &t);
	ck_assert_int_eq(brood_respond(t.kept, 204, NULL, NULL, 0), 0);
}

static int
begin_long_poll(
    struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	static brood_id id;

	(void)http;
	t.answers_never = true;
	t.worker = w;
	t.client = connect_to(brood_worker_port(w));
	ck_assert_int_eq(send(t.client, "GET / HTTP/1.1\r\nHost: t\r\n\r\n", 27, 0), 27);
	brood_worker_on_drain(w, answer_at_drain, data);
	id = brood_set_interval(loop, 1, begin_drain, &id);
	return 0;
}

START_TEST(a_request_that_waits_may_be_answered_when_the_worker_drains)
{
	const struct brood_service s = {
	    .on_request = on_request, .data = &t, .on_start = begin_long_poll};

	ck_assert_int_eq(brood_serve(&s), 0);
	ck_assert_int_gt(recv(t.client, t.answer, sizeof t.answer - 1, 0), 0);
	ck_assert_int_eq(strncmp(t.answer, "HTTP/1.1 204 ", 13), 0);
	ck_assert_ptr_nonnull(strstr(t.answer, "Connection: close\r\n"));
	close(t.client);
}
END_TEST

/* Requests that nobody answered are the program's; what is open is closed all the same. */
START_TEST(program_may_stop_it_with_what_is_open)
{
	const struct brood_service s = {
	    .on_request = on_request, .data = &t, .on_start = begin_without_answer};
	char byte;

	ck_assert_int_eq(brood_serve(&s), 7);
	ck_assert_int_le(recv(t.client, &byte, 1, 0), 0);
	close(t.client);
}
END_TEST

static int
refuse(struct brood_loop *loop, struct brood_worker *w, struct brood_http *http, void *data)
{
	(void)loop;
	(void)w;
	(void)http;
	(void)data;
	return 42;
}

START_TEST(start_may_refuse)
{
	const struct brood_service s = {.on_request = on_request, .data = &t, .on_start = refuse};

	ck_assert_int_eq(brood_serve(&s), 42);
	/* It is all gone: once more. */
	ck_assert_int_eq(brood_serve(&s), 42);
}
END_TEST

static int
dive(int depth)
{
	volatile char bytes[512];

	bytes[0] = (char)depth;
	return depth > 0 ? dive(depth - 1) + bytes[0] : 0;
}

static void
overflow(struct brood_request *r, void *data)
{
	(void)data;
	(void)brood_respond(r, dive(10000) == 1 ? 200 : 500, NULL, NULL, 0);
}

/* Runs in a process of its own, which the overflow ends. */
static void
serve_until_overflow(int error_fd)
{
	static const struct rlimit no_core = {0, 0};
	const struct brood_service s = {
	    .on_request = overflow, .data = &t, .on_start = begin, .in_tasks = true};

	(void)setrlimit(RLIMIT_CORE, &no_core);
	(void)dup2(error_fd, STDERR_FILENO);
	_exit(brood_serve(&s));
}

START_TEST(an_overflow_names_the_handler_of_the_program)
{
	char text[4096], name[2048];
	int fds[2], status;
	size_t n = 0;
	ssize_t r;
	Dl_info info;
	pid_t pid;

	ck_assert_int_eq(pipe(fds), 0);
	pid = fork();
	ck_assert_int_ge(pid, 0);
	if (pid == 0)
		serve_until_overflow(fds[1]);
	(void)close(fds[1]);
	while (n < sizeof text - 1 && (r = read(fds[0], text + n, sizeof text - 1 - n)) > 0)
		n += (size_t)r;
	text[n] = '\0';
	(void)close(fds[0]);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert(!WIFEXITED(status) || WEXITSTATUS(status) != 0);
	/* A sanitizer reports it itself. */
	if (!WIFSIGNALED(status))
		return;
	ck_assert_int_ne(dladdr((void *)(uintptr_t)overflow, &info), 0);
	(void)snprintf(name, sizeof name, "the task of %s+%#zx has overflowed its stack",
	    info.dli_fname, (size_t)((uintptr_t)overflow - (uintptr_t)info.dli_fbase));
	ck_assert_msg(strstr(text, name) != NULL, "%.500s", text);
}
END_TEST

START_TEST(address_that_cannot_be_is_an_exit_code)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct brood_service s = {.on_request = on_request, .host = "nowhere", .port = 80};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof a;

	ck_assert_int_eq(brood_serve(&s), EX_USAGE);
	ck_assert_int_eq(bind(fd, (struct sockaddr *)&a, len), 0);
	ck_assert_int_eq(listen(fd, 1), 0);
	ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&a, &len), 0);
	s.host = NULL;
	s.port = ntohs(a.sin_port);
	ck_assert_int_eq(brood_serve(&s), EX_OSERR);
	close(fd);
}
END_TEST

int
main(void)
{
	Suite *suite = suite_create("service");
	TCase *tc = tcase_create("service");
	SRunner *runner;
	int failed;

	tcase_add_test(tc, it_serves_and_drains_without_losing_a_request);
	tcase_add_test(tc, the_same_in_tasks);
	tcase_add_test(tc, program_may_stop_it_with_what_is_open);
	tcase_add_test(tc, a_request_that_waits_may_be_answered_when_the_worker_drains);
	tcase_add_test(tc, start_may_refuse);
	tcase_add_test(tc, start_may_set_the_limit_of_bodies);
	tcase_add_test(tc, an_overflow_names_the_handler_of_the_program);
	tcase_add_test(tc, address_that_cannot_be_is_an_exit_code);
	suite_add_tcase(suite, tc);
	runner = srunner_create(suite);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
