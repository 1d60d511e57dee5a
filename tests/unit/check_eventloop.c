/*
 * Tests of lib/linux/eventloop.c: children that wait for a listening socket in each way.
 */
#include "sys_support.h"

#include <arpa/inet.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/socket.h>

#include "run_suite.h"
#include "lib/linux/eventloop.h"

static int listening;
static ino_t inode;
static pid_t child;

static void
setup(void)
{
	struct sockaddr_in any = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct stat st;

	listening = socket(AF_INET, SOCK_STREAM, 0);
	ck_assert_int_eq(bind(listening, (struct sockaddr *)&any, sizeof(any)), 0);
	ck_assert_int_eq(listen(listening, 8), 0);
	ck_assert_int_eq(fstat(listening, &st), 0);
	inode = st.st_ino;
}

static void
teardown(void)
{
	if (child > 0) {
		(void)kill(child, SIGKILL);
		(void)waitpid(child, NULL, 0);
	}
	child = 0;
	(void)close(listening);
}

static void
start(void (*wait_for_connections)(void))
{
	child = fork();
	ck_assert_int_ge(child, 0);
	if (child > 0)
		return;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	wait_for_connections();
	_exit(0);
}

static void
by_epoll(void)
{
	struct epoll_event ev = {.events = EPOLLIN};
	int set = epoll_create1(0);

	(void)epoll_ctl(set, EPOLL_CTL_ADD, listening, &ev);
	(void)epoll_wait(set, &ev, 1, -1);
}

static void
by_poll(void)
{
	struct pollfd fds[2] = {{.fd = -1}, {.fd = listening, .events = POLLIN}};

	(void)poll(fds, 2, -1);
}

static void
by_select(void)
{
	fd_set set;

	FD_ZERO(&set);
	FD_SET(listening, &set);
	(void)select(listening + 1, &set, NULL, NULL, NULL);
}

static void
by_accept(void)
{
	struct epoll_event ev = {.events = EPOLLIN};
	int set = epoll_create1(0), other = socket(AF_INET, SOCK_STREAM, 0);

	(void)epoll_ctl(set, EPOLL_CTL_ADD, other, &ev);
	(void)accept(listening, NULL, NULL);
}

START_TEST(event_loops_are_known)
{
	static void (*const ways[])(void) = {by_epoll, by_poll, by_select};
	int r = 0;

	start(ways[_i]);
	for (int ms = 0; ms < 20000 && r == 0; ms++) {
		r = eventloop_has(child, inode);
		(void)poll(NULL, 0, 1);
	}
	ck_assert_int_eq(r, 1);
}
END_TEST

/* In each look, whatever the child does at that moment. */
START_TEST(program_that_only_accepts_has_none)
{
	start(by_accept);
	for (int i = 0; i < 50; i++) {
		ck_assert_int_eq(eventloop_has(child, inode), 0);
		(void)poll(NULL, 0, 1);
	}
}
END_TEST

static void
by_accept_in_a_child(void)
{
	if (fork() == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)accept(listening, NULL, NULL);
	}
	(void)pause();
}

static void
by_nothing(void)
{
	(void)pause();
}

START_TEST(process_that_waits_for_connections_is_known)
{
	static void (*const ways[])(void) = {
	    by_epoll, by_poll, by_select, by_accept, by_accept_in_a_child};
	int r = 0;

	start(ways[_i]);
	for (int ms = 0; ms < 20000 && r == 0; ms++) {
		r = eventloop_awaits(child, inode);
		(void)poll(NULL, 0, 1);
	}
	ck_assert_int_eq(r, EVENTLOOP_WAITS);
}
END_TEST

static void
by_edge(void)
{
	struct epoll_event ev = {.events = EPOLLIN | EPOLLET};

	(void)epoll_ctl(epoll_create1(0), EPOLL_CTL_ADD, listening, &ev);
	(void)pause();
}

START_TEST(edge_triggered_socket_is_only_registered)
{
	int r = 0;

	start(by_edge);
	for (int ms = 0; ms < 20000 && r == 0; ms++) {
		r = eventloop_awaits(child, inode);
		(void)poll(NULL, 0, 1);
	}
	ck_assert_int_eq(r, EVENTLOOP_REGISTERED);
	ck_assert_int_eq(eventloop_has(child, inode), 1);
}
END_TEST

START_TEST(process_that_only_has_the_socket_does_not_wait_for_connections)
{
	start(by_nothing);
	for (int i = 0; i < 50; i++) {
		ck_assert_int_eq(eventloop_awaits(child, inode), 0);
		(void)poll(NULL, 0, 1);
	}
}
END_TEST

static void
by_poll_for_it_alone(void)
{
	(void)poll(&(struct pollfd){.fd = listening, .events = POLLIN}, 1, -1);
}

START_TEST(only_a_wait_for_nothing_else_is_exclusive)
{
	static void (*const ways[])(void) = {
	    by_accept, by_poll_for_it_alone, by_epoll, by_poll, by_select, by_accept_in_a_child};
	int r = 0;

	start(ways[_i]);
	for (int ms = 0; ms < 20000 && r == 0; ms++) {
		r = eventloop_awaits(child, inode);
		(void)poll(NULL, 0, 1);
	}
	ck_assert_int_eq(r, EVENTLOOP_WAITS);
	ck_assert_int_eq(eventloop_awaits_only(child, inode), _i < 2);
}
END_TEST

START_TEST(process_that_is_gone_is_an_error)
{
	ck_assert_int_lt(eventloop_awaits(INT32_MAX, inode), 0);
	ck_assert_int_lt(eventloop_has(INT32_MAX, inode), 0);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_loop_test(t, event_loops_are_known, 0, 3);
	tcase_add_test(t, program_that_only_accepts_has_none);
	tcase_add_loop_test(t, process_that_waits_for_connections_is_known, 0, 5);
	tcase_add_test(t, edge_triggered_socket_is_only_registered);
	tcase_add_test(t, process_that_only_has_the_socket_does_not_wait_for_connections);
	tcase_add_loop_test(t, only_a_wait_for_nothing_else_is_exclusive, 0, 6);
	tcase_add_test(t, process_that_is_gone_is_an_error);
}

int
main(void)
{
	return run_suite("eventloop", setup, teardown, add_tests);
}
