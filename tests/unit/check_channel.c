/*
 * channel: what the master does when a worker does not read. The test is the worker in slot 0.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/proto/outq.h"
#include "lib/proto/payload.h"
#include "lib/util/fd.h"
#include "lib/util/str.h"
#include "fakeloop.h"
#include "broodd/worker/backpressure.h"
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

/* --- messages between workers --------------------------------------------------------------- */

static int others[FAKE_SLOTS]; /* the ends of the workers in slots 1 and 2 */

static void
turn(unsigned n)
{
	while (n-- > 0)
		(void)uv_run(&f.l.uv, UV_RUN_NOWAIT);
}

static void
open_others(void)
{
	static const char ready[] = "{\"brood\":\"ready\"}\n";

	for (unsigned i = 1; i <= 2; i++) {
		int ends[2];

		ck_assert_int_eq(
		    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends), 0);
		f.workers[i].number = i;
		(void)snprintf(f.procs[i]->app, sizeof(p->app), "web");
		f.procs[i]->channel = channel_open(f.procs[i], ends[0], MESSAGE_MAX);
		others[i] = ends[1];
		ck_assert_int_gt(send(others[i], ready, strlen(ready), 0), 0);
	}
	(void)snprintf(p->app, sizeof(p->app), "web");
	say(ready);
	turn(1);
}

/* Writes n messages for slot 1 at once. Returns false if the socket is full. */
static bool
send_to_slot_1(int fd, unsigned n, int digits)
{
	struct str text = {0};
	bool is_sent;

	while (n-- > 0)
		str_addf(&text, "{\"brood\":\"send\",\"to\":\"%s.1\",\"data\":\"%0*d\"}\n", p->app,
		    digits, 0);
	is_sent = send(fd, text.data, text.len, MSG_DONTWAIT) == (ssize_t)text.len;
	str_free(&text);
	return is_sent;
}

/* Returns how many messages the worker in slot 0 could send before the master stopped reading. */
static unsigned
flood_until_held(void)
{
	unsigned n = 0;

	for (; send_to_slot_1(worker, 1, 4000); n++) {
		ck_assert_uint_lt(n, 1000);
		turn(1);
	}
	return n;
}

START_TEST(w4_a_burst_gets_a_share_of_each_turn_and_no_fixed_rate)
{
	char sink[65536];

	open_others();
	ck_assert(send_to_slot_1(worker, 1000, 1));
	ck_assert(send_to_slot_1(others[2], 1, 1));
	turn(1);
	ck_assert_uint_lt(p->report.messages_in, 300);
	ck_assert_uint_eq(f.procs[2]->report.messages_in, 2);
	for (unsigned i = 0; i < 5; i++) {
		ck_assert(send_to_slot_1(worker, 1000, 1));
		turn(20);
		while (recv(others[1], sink, sizeof(sink), 0) > 0)
			;
	}
	ck_assert_uint_eq(f.procs[1]->report.messages_out, 6001);
}
END_TEST

START_TEST(w4_only_the_source_of_a_backlog_is_held_and_nothing_is_lost)
{
	char sink[65536];
	unsigned n;

	open_others();
	n = flood_until_held();
	ck_assert_uint_lt(f.procs[1]->report.messages_out, n);
	for (unsigned i = 0; i < 10; i++) {
		ck_assert(send_to_slot_1(others[2], 1, 1));
		turn(1);
	}
	ck_assert_uint_eq(f.procs[2]->report.messages_in, 11);
	for (unsigned i = 0; i < 100; i++) {
		(void)recv(others[1], sink, sizeof(sink), 0);
		turn(1);
	}
	ck_assert_uint_eq(f.procs[1]->report.messages_out, n + 10);
	ck_assert_uint_eq(channel_dropped(f.procs[1]->channel), 0);
}
END_TEST

START_TEST(w4_a_sender_does_not_wait_for_all_of_a_long_queue)
{
	struct str text = {0};
	char sink[65536];
	uint64_t before;

	open_others();
	str_addf(&text, "\"%04000d\"", 0);
	for (unsigned i = 0; i < 250; i++)
		(void)channel_send_message(&f.l, "web", 1, NULL, "cli",
		    &(struct payload){.text = text.data, .len = text.len});
	(void)flood_until_held();
	before = p->report.messages_in;
	/* The queue holds many times as much. */
	for (unsigned i = 0; i < 4; i++) {
		(void)recv(others[1], sink, sizeof(sink), 0);
		turn(1);
	}
	ck_assert_uint_gt(p->report.messages_in, before);
	ck_assert_uint_eq(channel_dropped(f.procs[1]->channel), 0);
	str_free(&text);
}
END_TEST

/* Half a line would outlive a killed master, and a full read would keep Node.js from its other work. */
START_TEST(w4_a_receiver_that_is_behind_finds_only_whole_lines_and_less_than_a_full_read)
{
	static const int digits[] = {1, 300, 1500};
	char text[65536];

	open_others();
	for (unsigned i = 0; i < 30; i++) {
		ssize_t len;

		while (send_to_slot_1(worker, 20, digits[_i]))
			turn(1);
		len = recv(others[1], text, sizeof(text), 0);
		ck_assert_int_gt(len, 0);
		ck_assert_int_lt(len, sizeof(text));
		ck_assert_int_eq(text[len - 1], '\n');
		turn(1);
	}
}
END_TEST

/* Returns how many messages of 100 bytes a sender may add in one tick while the receiver takes nothing. */
static unsigned
count_allowance(size_t message_max)
{
	static char backlog[2 * BACKPRESSURE_BYTES];
	struct backpressure sender, receiver;
	struct outq queue;
	unsigned n = 0;

	outq_init(&queue, CHANNEL_QUEUE_BYTES + message_max);
	ck_assert_int_eq(outq_push(&queue, backlog, sizeof(backlog), true), 0);
	backpressure_init(&sender, &f.l.uv, &queue, NULL, NULL);
	backpressure_init(&receiver, &f.l.uv, &queue, NULL, NULL);
	receiver.progress_ms -= BACKPRESSURE_WAIT_MS;
	for (; !sender.is_held; n++)
		backpressure_charge(&sender, &receiver, 100);
	uv_close((uv_handle_t *)&sender.timer, NULL);
	uv_close((uv_handle_t *)&receiver.timer, NULL);
	turn(1);
	outq_done(&queue);
	return n;
}

START_TEST(w4_a_small_queue_fills_slowly_while_its_receiver_pauses)
{
	ck_assert_uint_le(count_allowance(64 * 1024), 100);
	ck_assert_uint_ge(count_allowance(16 * 1024 * 1024), BACKPRESSURE_BYTES / 100);
}
END_TEST

START_TEST(w4_a_held_sender_can_answer_a_drain)
{
	open_others();
	(void)flood_until_held();
	channel_send_drain(p->channel, 1000);
	turn(20);
	say("{\"brood\":\"stopping\"}\n");
	turn(1);
	ck_assert_int_eq(f.last.kind, EVENT_STOPPING);
}
END_TEST

START_TEST(w4_a_held_sender_is_not_blamed_for_a_missing_pong)
{
	open_others();
	channel_send_ping(p->channel);
	(void)flood_until_held();
	ck_assert_int_eq(f.last.kind, EVENT_ALIVE);
	ck_assert_uint_eq(f.last.worker, p->worker);
}
END_TEST

START_TEST(w4_the_end_of_a_receiver_releases_its_sender)
{
	unsigned n;

	open_others();
	n = flood_until_held();
	fd_close(&others[1]);
	turn(20);
	ck_assert_uint_eq(p->report.messages_in, 1 + n);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, connections_that_a_worker_has_not_read_come_back);
	tcase_add_test(tc, w4_a_burst_gets_a_share_of_each_turn_and_no_fixed_rate);
	tcase_add_test(tc, w4_only_the_source_of_a_backlog_is_held_and_nothing_is_lost);
	tcase_add_test(tc, w4_a_sender_does_not_wait_for_all_of_a_long_queue);
	tcase_add_loop_test(tc,
	    w4_a_receiver_that_is_behind_finds_only_whole_lines_and_less_than_a_full_read, 0, 3);
	tcase_add_test(tc, w4_a_small_queue_fills_slowly_while_its_receiver_pauses);
	tcase_add_test(tc, w4_a_held_sender_can_answer_a_drain);
	tcase_add_test(tc, w4_a_held_sender_is_not_blamed_for_a_missing_pong);
	tcase_add_test(tc, w4_the_end_of_a_receiver_releases_its_sender);
	tcase_add_test(tc, w5_worker_that_takes_no_more_data_costs_no_turn_of_the_loop);
}

int
main(void)
{
	return run_suite("channel", set_up, tear_down, add_tests);
}
