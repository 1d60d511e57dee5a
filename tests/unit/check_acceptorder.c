/*
 * acceptorder: a listener moves behind its client, and leaves the epoll set only if it was stopped.
 * Readable eventfds stand in for the sockets. The module has global state, so each test needs its own process.
 */
#include <check.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "brood-node/acceptorder.h"
#include "run_suite.h"

/* The calls of epoll_ctl() in one move. */
enum { ADD_CLIENT = 1, REMOVE_LISTENER, ADD_LISTENER };

static int set, client, listener, other;
static int calls, failing_call, stopping_call, stopped_fd;

/* Replaces the function of libc, to inject a failure or a signal's effect. */
int
epoll_ctl(int epfd, int op, int fd, struct epoll_event *event)
{
	int call = ++calls;

	if (call == stopping_call)
		acceptorder_stop(set, stopped_fd);
	if (call == failing_call) {
		errno = ENOMEM;
		return -1;
	}
	return (int)syscall(SYS_epoll_ctl, epfd, op, fd, event);
}

static void
register_fd(int op, int fd, uint32_t events)
{
	struct epoll_event event = {.events = events, .data.u64 = 0};

	event.data.fd = fd;
	ck_assert_int_eq(syscall(SYS_epoll_ctl, set, op, fd, &event), 0);
}

static void
set_up(void)
{
	set = epoll_create1(0);
	client = eventfd(1, 0);
	listener = eventfd(1, 0);
	other = eventfd(1, 0);
	register_fd(EPOLL_CTL_ADD, listener, EPOLLIN);
}

/* Returns a letter for each descriptor that the set reports, in order. */
static const char *
poll_order(void)
{
	static char order[4];
	struct epoll_event events[3];
	int n = epoll_wait(set, events, 3, 0);

	ck_assert_int_ge(n, 0);
	for (int i = 0; i < n; i++) {
		int fd = events[i].data.fd;

		order[i] = (char)(fd == client ? 'c' : fd == listener ? 'l' : 'o');
	}
	order[n] = '\0';
	return order;
}

START_TEST(the_client_is_reported_first)
{
	ck_assert_str_eq(poll_order(), "l");
	acceptorder_read_first(set, client, listener);
	ck_assert_str_eq(poll_order(), "cl");
}
END_TEST

START_TEST(no_failure_loses_the_listener)
{
	static const char *const expected[] = {
	    [ADD_CLIENT] = "l", [REMOVE_LISTENER] = "lc", [ADD_LISTENER] = "cl"};

	failing_call = _i;
	acceptorder_read_first(set, client, listener);
	ck_assert_str_eq(poll_order(), expected[_i]);
}
END_TEST

START_TEST(a_stop_during_the_move_is_not_lost)
{
	stopping_call = _i;
	stopped_fd = listener;
	acceptorder_read_first(set, client, listener);
	ck_assert_str_eq(poll_order(), "c");
}
END_TEST

START_TEST(a_stop_of_another_listener_leaves_this_one)
{
	stopping_call = _i;
	stopped_fd = other;
	acceptorder_read_first(set, client, listener);
	ck_assert_str_eq(poll_order(), "cl");
}
END_TEST

START_TEST(a_stopped_listener_does_not_come_back)
{
	acceptorder_read_first(set, other, listener);
	acceptorder_stop(set, listener);
	acceptorder_read_first(set, client, listener);
	ck_assert_str_eq(poll_order(), "o");
}
END_TEST

START_TEST(an_unexpected_registration_is_left_alone)
{
	register_fd(EPOLL_CTL_MOD, listener, EPOLLIN | EPOLLET);
	acceptorder_read_first(set, client, listener);
	ck_assert_int_eq(calls, 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	const int first = ADD_CLIENT, end = ADD_LISTENER + 1;

	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, the_client_is_reported_first);
	tcase_add_loop_test(tc, no_failure_loses_the_listener, first, end);
	tcase_add_loop_test(tc, a_stop_during_the_move_is_not_lost, first, end);
	tcase_add_loop_test(tc, a_stop_of_another_listener_leaves_this_one, first, end);
	tcase_add_test(tc, a_stopped_listener_does_not_come_back);
	tcase_add_test(tc, an_unexpected_registration_is_left_alone);
}

int
main(void)
{
	return run_suite("acceptorder", set_up, NULL, add_tests);
}
