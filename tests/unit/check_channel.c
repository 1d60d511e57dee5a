/*
 * channel: what the master does when a worker does not read. The test is the worker in slot 0.
 */
#include <check.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "fakeloop.h"
#include "broodd/worker/channel.h"
#include "run_suite.h"

#define MESSAGE_MAX 4096
#define TURNS_MAX   100 /* of the loop, for a handful of events */

static struct fake_loop f;
static struct proc *p;
static int worker; /* its end of the channel */
static unsigned turns;

static void
set_up(void)
{
	int ends[2];

	fake_loop_init(&f, "127.0.0.1");
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	ck_assert_int_eq(fd_set_nonblocking(ends[0], true), 0);
	p = f.procs[0];
	p->channel = channel_open(p, ends[0], MESSAGE_MAX);
	ck_assert_ptr_nonnull(p->channel);
	worker = ends[1];
	turns = 0;
}

static void
tear_down(void)
{
	fd_close(&worker);
	fake_loop_done(&f);
}

static void
say(const char *line)
{
	ck_assert_int_eq(send(worker, line, strlen(line), MSG_NOSIGNAL), (ssize_t)strlen(line));
}

static bool
is_busy(struct fake_loop *loop)
{
	(void)loop;
	return ++turns > TURNS_MAX;
}

static bool
has_status(struct fake_loop *loop)
{
	(void)loop;
	return p->report.status[0] != '\0';
}

START_TEST(w5_worker_that_takes_no_more_data_costs_no_turn_of_the_loop)
{
	ck_assert_int_eq(shutdown(worker, SHUT_RD), 0);
	say("{\"brood\":\"ready\"}\n"); /* the answer can't be sent */
	ck_assert(!fake_loop_run(&f, is_busy, 100));
	ck_assert_int_eq(channel_send_connection(p->channel, "here", worker), -ENOTCONN);
	ck_assert(channel_is_settled(p->channel));
	say("{\"brood\":\"status\",\"text\":\"I still speak\"}\n");
	ck_assert(fake_loop_run(&f, has_status, FAKE_LONG_MS));
}
END_TEST

static bool
has_spoken(struct fake_loop *loop)
{
	return loop->events > 0;
}

/* A worker may ask for the next connection before it has read the last one. */
START_TEST(connections_that_a_worker_has_not_read_come_back)
{
	static const char left[] = "{\"brood\":\"leader\",\"value\":true}\n{\"brood\":\"ping\"";
	int fds[CHANNEL_RECLAIM_MAX], clients[2][2], before;
	char text[1024] = "";

	say("{\"brood\":\"ready\"}\n");
	ck_assert(fake_loop_run(&f, has_spoken, FAKE_LONG_MS));
	ck_assert_int_gt(recv(worker, text, sizeof(text), 0), 0); /* the greeting */
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, clients[i]), 0);
	ck_assert_int_eq(channel_send_connection(p->channel, "here", clients[0][1]), 0);
	channel_send_leader(p->channel, true);
	ck_assert_int_eq(channel_send_connection(p->channel, "here", clients[1][1]), 0);
	before = fd_count_open();
	ck_assert_int_eq(channel_reclaim(p->channel, worker, fds), 2);
	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(send(fds[i], &i, sizeof(i), MSG_NOSIGNAL), sizeof(i));
		fd_close(&fds[i]);
	}
	ck_assert_int_eq(fd_count_open(), before);
	for (int i = 0, got; i < 2; i++) {
		ck_assert_int_eq(recv(clients[i][0], &got, sizeof(got), MSG_DONTWAIT), sizeof(got));
		ck_assert_int_eq(got, i);
		fd_close(&clients[i][0]);
		fd_close(&clients[i][1]);
	}
	memset(text, 0, sizeof(text));
	ck_assert_int_gt(recv(worker, text, sizeof(text) - 1, MSG_DONTWAIT), 0);
	ck_assert_msg(strncmp(text, left, sizeof(left) - 1) == 0, "%s", text);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, connections_that_a_worker_has_not_read_come_back);
	tcase_add_test(tc, w5_worker_that_takes_no_more_data_costs_no_turn_of_the_loop);
}

int
main(void)
{
	return run_suite("channel", set_up, tear_down, add_tests);
}
