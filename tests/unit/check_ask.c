/*
 * ask: `brood probe` from the request of a client to its answer. The listener is real, and the test is
 * both the client and the worker in slot 2.
 */
#include <check.h>
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/err.h"
#include "broodd/control/client.h"
#include "broodd/control/control.h"
#include "fakeloop.h"
#include "run_suite.h"
#include "steady_clock.h"

#define SLOT 2

static const struct control_host no_host; /* probes need nothing of master.c */
static struct fake_loop f;
static int client;

static void
set_up(void)
{
	struct err e;
	int fds[2];

	fake_loop_init(&f, "127.0.0.1");
	f.l.options.name = "t";
	f.l.options.run_dir = "/";
	f.l.options.lock_fd = -1; /* without a run directory, nobody listens there */
	f.l.ctl.core = &f.core;
	ck_assert_int_eq(control_init(&f.l, &no_host, (gid_t)-1, &e), 0);
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	client_admit(f.l.control, fds[0], CTL_ROLE_OPERATOR);
	client = fds[1];
}

static void
tear_down(void)
{
	control_done(&f.l);
	fake_loop_done(&f);
}

/* Turns the loop until cond is true, for 20 s or more. */
#define turn_until(cond)                                                   \
	do {                                                               \
		for (int turns_ = 0; !(cond); turns_++) {                  \
			ck_assert_msg(turns_ < 20000, "never: %s", #cond); \
			(void)uv_run(&f.l.uv, UV_RUN_NOWAIT);              \
			(void)poll(NULL, 0, 1);                            \
		}                                                          \
	} while (0)

/* params: further members of the object. */
static void
ask(const char *params)
{
	char text[256];
	int len = snprintf(text, sizeof(text),
	    "{\"jsonrpc\":\"2.0\",\"id\":9,\"method\":\"probe\","
	    "\"params\":{\"app\":\"web\",\"slot\":%d%s}}\n",
	    SLOT, params);

	ck_assert_int_eq(send(client, text, (size_t)len, MSG_NOSIGNAL), len);
}

/* Returns the answer of the master. */
static json_t *
hear(void)
{
	char text[4096];
	ssize_t n = 0;
	json_t *answer;

	turn_until((n = recv(client, text, sizeof(text), MSG_DONTWAIT)) > 0);
	ck_assert_int_eq(text[n - 1], '\n');
	answer = json_loadb(text, (size_t)n, 0, NULL);
	ck_assert_ptr_nonnull(answer);
	ck_assert_int_eq(json_integer_value(json_object_get(answer, "id")), 9);
	return answer;
}

static int
try_accept(void)
{
	return accept4(fake_loop_fd(&f, SLOT, 0), NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

/* The worker takes a probe and reads the request, whose first line is returned. */
static const char *
take_probe(int *ret_fd)
{
	static char text[1024];
	ssize_t n = 0;

	turn_until((*ret_fd = try_accept()) >= 0);
	turn_until((n = recv(*ret_fd, text, sizeof(text) - 1, 0)) > 0);
	text[n] = '\0';
	text[strcspn(text, "\r")] = '\0';
	return text;
}

static bool
is_open(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_PEEK) < 0 && errno == EAGAIN;
}

START_TEST(the_answer_of_the_worker_is_passed_on)
{
	static const char text[] = "HTTP/1.1 503 \xff\r\n\r\n";
	json_t *answer;
	const char *app, *path, *line;
	int worker, slot, ok, status;
	json_int_t connect_us, answer_us;

	ask(",\"path\":\"/healthz\"");
	ck_assert_str_eq(take_probe(&worker), "GET /healthz HTTP/1.1");
	ck_assert_int_eq(send(worker, text, sizeof(text) - 1, MSG_NOSIGNAL), sizeof(text) - 1);
	ck_assert_int_eq(close(worker), 0);
	answer = hear();
	ck_assert_int_eq(
	    json_unpack(answer, "{s:{s:s, s:i, s:s, s:b, s:i, s:s, s:I, s:I}}", "result", "app",
	        &app, "slot", &slot, "path", &path, "ok", &ok, "status", &status, "line", &line,
	        "connect_us", &connect_us, "answer_us", &answer_us),
	    0);
	ck_assert_str_eq(app, "web");
	ck_assert_int_eq(slot, SLOT);
	ck_assert_str_eq(path, "/healthz");
	ck_assert(ok);
	ck_assert_int_eq(status, 503);
	ck_assert_str_eq(line, "HTTP/1.1 503 \\xFF");
	ck_assert_int_gt(connect_us, 0);
	ck_assert_int_ge(answer_us, connect_us);
	json_decref(answer);
}
END_TEST

START_TEST(the_client_says_how_long_the_worker_has)
{
	json_t *answer;
	const char *line;
	int ok;

	ask(",\"timeout_ms\":70");
	answer = hear();
	ck_assert_int_eq(
	    json_unpack(answer, "{s:{s:b, s:s}}", "result", "ok", &ok, "line", &line), 0);
	ck_assert(!ok);
	ck_assert_ptr_nonnull(strstr(line, "within 70ms"));
	json_decref(answer);
}
END_TEST

START_TEST(a_probe_that_cannot_be_sent_is_an_error)
{
	json_t *answer;
	const char *message;
	int code;

	f.slots[SLOT].current = NULL;
	ask("");
	answer = hear();
	ck_assert_int_eq(
	    json_unpack(answer, "{s:{s:i, s:s}}", "error", "code", &code, "message", &message), 0);
	ck_assert_int_eq(code, -32001);
	ck_assert_str_eq(message, "no worker in that slot");
	json_decref(answer);
}
END_TEST

START_TEST(probes_under_way_end_with_their_client)
{
	int workers[2];

	ask("");
	ask("");
	(void)take_probe(&workers[0]);
	(void)take_probe(&workers[1]);
	/* A client that has closed its sending half still waits for its answers. */
	ck_assert_int_eq(shutdown(client, SHUT_WR), 0);
	turn_until(f.l.control->clients->eof);
	for (int i = 0; i < 50; i++)
		(void)uv_run(&f.l.uv, UV_RUN_NOWAIT);
	ck_assert(is_open(workers[0]) && is_open(workers[1]));
	client_drop(f.l.control->clients);
	turn_until(!is_open(workers[0]) && !is_open(workers[1]));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 300);
	tcase_add_test(tc, the_answer_of_the_worker_is_passed_on);
	tcase_add_test(tc, the_client_says_how_long_the_worker_has);
	tcase_add_test(tc, a_probe_that_cannot_be_sent_is_an_error);
	tcase_add_test(tc, probes_under_way_end_with_their_client);
}

int
main(void)
{
	ignore_stalls();
	return run_suite("ask", set_up, tear_down, add_tests);
}
