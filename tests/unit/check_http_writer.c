/* http_writer: a streamed response shares the loop, and one to HEAD comes to an end. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "httpbed.h"
#include "run_suite.h"

#define REST    " HTTP/1.1\r\nHost: t\r\n\r\n"
#define HOUR_MS 3600000
#define N_ROWS  60

static struct {
	int client; /* takes each piece as it is written; -1: nobody does */
	struct text received;
	int n_rows; /* to write; -1: until an error, or until the loop has turned */
	bool stops_after_turn, has_turned;
	bool uses_on_room, declares_length, is_canceled, is_done;
	int n_written, result;
	double began_s, refused_s; /* the latter of the last -EAGAIN; 0: none */
	struct brood_request *request;
} writer;

static void
note_turn(struct brood_loop *loop, void *arg)
{
	(void)loop, (void)arg;
	writer.has_turned = true;
}

static void
write_rows(struct brood_request *r, void *arg)
{
	(void)arg;
	writer.result = 0;
	while (
	    writer.n_written != writer.n_rows && !(writer.stops_after_turn && writer.has_turned)) {
		(void)usleep(2000);
		writer.result = brood_respond_write(r, "row\n", 4);
		if (writer.result < 0)
			break;
		writer.n_written++;
		if (writer.client >= 0)
			bed_read(writer.client, &writer.received);
	}
	if (writer.result == -EAGAIN && writer.uses_on_room) {
		writer.refused_s = bed_seconds();
		return;
	}
	if (writer.result != -EBADF)
		(void)brood_respond_end(r);
	writer.is_done = true;
}

static void
on_request(struct brood_request *r, void *bed)
{
	if (strcmp(brood_request_target(r), "/rows") != 0) {
		(void)brood_respond(r, 404, NULL, NULL, 0);
		return;
	}
	writer.request = r;
	writer.began_s = bed_seconds();
	if (writer.is_canceled)
		brood_cancel(brood_self());
	if (writer.declares_length)
		(void)brood_respond_length(r, (uint64_t)writer.n_rows * 4);
	(void)brood_set_immediate(((struct bed *)bed)->loop, note_turn, NULL);
	(void)brood_respond_begin(r, 200, NULL, writer.uses_on_room ? write_rows : NULL, NULL);
	write_rows(r, NULL);
}

/* Returns the client's socket. */
static int
open_bed(struct bed *b, bool in_tasks, unsigned idle_ms)
{
	memset(&writer, 0, sizeof writer);
	writer.client = writer.n_rows = -1;
	writer.uses_on_room = !in_tasks;
	bed_open(b, &(struct brood_http_options){
	                .on_request = on_request, .in_tasks = in_tasks, .idle_ms = idle_ms});
	return bed_connect(b);
}

static void
close_bed(struct bed *b, int fd)
{
	(void)close(fd);
	bed_close(b);
	text_free(&writer.received);
}

/* heads is as for answers_list(). */
static void
expect_answers(struct bed *b, int fd, unsigned heads, const char *statuses)
{
	char list[64] = "";

	BED_UNTIL(b, strcmp(list, statuses) == 0)
	{
		bed_read(fd, &writer.received);
		answers_list(&writer.received, heads, list, sizeof list);
	}
}

START_TEST(the_loop_turns_while_a_client_keeps_up)
{
	struct bed b;
	int fd = open_bed(&b, _i == 0, HOUR_MS);

	writer.client = fd;
	writer.n_rows = 2000;
	writer.stops_after_turn = true;
	bed_say(&b, fd, "GET /rows" REST);
	expect_answers(&b, fd, 0, "200 ");
	ck_assert_int_eq(writer.result, 0);
	ck_assert_int_lt(writer.n_written, writer.n_rows);
	close_bed(&b, fd);
}
END_TEST

START_TEST(a_writer_that_cannot_wait_still_writes)
{
	struct bed b;
	int fd = open_bed(&b, _i == 0, HOUR_MS);

	writer.uses_on_room = false;
	writer.is_canceled = _i == 0;
	writer.client = fd;
	writer.n_rows = 600; /* more than the longest time slice */
	bed_say(&b, fd, "GET /rows" REST);
	expect_answers(&b, fd, 0, "200 ");
	ck_assert_int_eq(writer.n_written, writer.n_rows);
	close_bed(&b, fd);
}
END_TEST

/* A program may drop a client at the first -EAGAIN. */
START_TEST(a_short_burst_is_not_refused)
{
	struct bed b;
	int fd = open_bed(&b, false, HOUR_MS);

	writer.n_rows = N_ROWS;
	bed_say(&b, fd, "GET /rows" REST);
	expect_answers(&b, fd, 0, "200 ");
	/* A starved process can use up even the long slice. */
	ck_assert(writer.refused_s == 0 || writer.refused_s - writer.began_s >= 1);
	close_bed(&b, fd);
}
END_TEST

/* A program may share a buffer between its tasks. */
START_TEST(a_task_does_not_yield_within_a_short_response)
{
	struct bed b;
	int fd = open_bed(&b, true, HOUR_MS);

	writer.n_rows = N_ROWS;
	writer.stops_after_turn = true;
	bed_say(&b, fd, "GET /rows" REST);
	expect_answers(&b, fd, 0, "200 ");
	ck_assert(writer.n_written == N_ROWS || bed_seconds() - writer.began_s >= 1);
	close_bed(&b, fd);
}
END_TEST

static const struct stream {
	size_t row_bytes;
	double slice_s;
} streams[] = {{1000, 1}, {4000, 0.05}};

/* Writes 20 rows. Only a starved process uses up its time slice for them. */
static void
write_without_interruption(struct brood_request *r, void *bed)
{
	static const char row[4000];
	const struct stream *s = &streams[strcmp(brood_request_target(r), "/long") == 0];

	(void)bed;
	ck_assert_msg(writer.request == NULL || bed_seconds() - writer.began_s >= s->slice_s,
	    "the previous handler was interrupted within its time slice");
	writer.request = r;
	writer.began_s = bed_seconds();
	(void)brood_respond_begin(r, 200, NULL, NULL, NULL);
	for (int i = 0; i < 20; i++) {
		(void)usleep(200);
		ck_assert_int_eq(brood_respond_write(r, row, s->row_bytes), 0);
	}
	writer.request = NULL;
	(void)brood_respond_end(r);
	writer.n_written++;
}

START_TEST(each_of_many_streams_gets_a_whole_time_slice)
{
	struct bed b;
	int fds[64];

	memset(&writer, 0, sizeof writer);
	bed_open(&b, &(struct brood_http_options){
	                 .on_request = write_without_interruption, .in_tasks = true});
	for (int i = 0; i < 64; i++)
		fds[i] = bed_connect(&b);
	for (int i = 0; i < 64; i++)
		bed_say(&b, fds[i], _i == 0 ? "GET /short" REST : "GET /long" REST);
	BED_UNTIL(&b, writer.n_written == 64);
	for (int i = 0; i < 64; i++)
		(void)close(fds[i]);
	bed_close(&b);
}
END_TEST

static void
end_elsewhere(struct brood_loop *loop, void *arg)
{
	(void)loop, (void)arg;
	(void)brood_respond_end(writer.request);
}

START_TEST(a_response_may_be_ended_while_its_writer_yields)
{
	struct bed b;
	int fd = open_bed(&b, true, HOUR_MS);

	writer.client = fd;
	bed_say(&b, fd, "GET /rows" REST);
	BED_UNTIL(&b, writer.has_turned);
	(void)brood_set_timeout(b.loop, 0, end_elsewhere, NULL);
	BED_UNTIL(&b, writer.is_done);
	ck_assert_int_eq(writer.result, -EBADF);
	expect_answers(&b, fd, 0, "200 ");
	close_bed(&b, fd);
}
END_TEST

START_TEST(a_finite_response_to_head_does_not_fail)
{
	struct bed b;
	int fd = open_bed(&b, _i % 2 == 0, HOUR_MS);

	/* With a declared length, the handler may take longer than the grace period. */
	writer.declares_length = _i == 2;
	writer.n_rows = _i == 2 ? 1300 : N_ROWS;
	bed_say(&b, fd, _i == 2 ? "HEAD /rows" REST "GET /" REST : "HEAD /rows" REST);
	BED_UNTIL(&b, writer.is_done);
	ck_assert_int_eq(writer.n_written, writer.n_rows);
	if (_i != 2)
		bed_say(&b, fd, "GET /" REST);
	expect_answers(&b, fd, 1, "200 404 ");
	close_bed(&b, fd);
}
END_TEST

enum { LEAVES, ASKS_AGAIN, PIPELINES, STAYS_IDLE, IS_DRAINED, N_CLIENTS };

START_TEST(an_endless_response_to_head_ends)
{
	int client = _i % N_CLIENTS;
	struct bed b;
	int fd = open_bed(&b, _i < N_CLIENTS, client == STAYS_IDLE ? 100 : HOUR_MS);

	bed_say(&b, fd, client == PIPELINES ? "HEAD /rows" REST "GET /" REST : "HEAD /rows" REST);
	if (client != PIPELINES)
		expect_answers(&b, fd, 1, "200 ");
	if (client == LEAVES)
		(void)shutdown(fd, SHUT_WR);
	else if (client == ASKS_AGAIN)
		bed_say(&b, fd, "GET /" REST);
	else if (client == IS_DRAINED)
		brood_http_drain(b.http);
	BED_UNTIL(&b, writer.is_done);
	ck_assert(writer.result == -EPIPE || writer.result == -ECANCELED);
	if (client == ASKS_AGAIN || client == PIPELINES) {
		expect_answers(&b, fd, 1, "200 404 ");
		ck_assert_uint_eq(b.n_served, 2);
		ck_assert_uint_eq(b.n_closed, 0);
	}
	close_bed(&b, fd);
	ck_assert_uint_eq(b.n_closed, 1);
}
END_TEST

START_TEST(head_does_not_spin_a_writer_that_cannot_wait)
{
	struct bed b;
	int fd = open_bed(&b, _i == 0, _i == 2 ? 100 : HOUR_MS);

	writer.uses_on_room = false;
	writer.is_canceled = _i == 0;
	bed_say(&b, fd, "HEAD /rows" REST);
	if (_i != 2)
		(void)shutdown(fd, SHUT_WR);
	BED_UNTIL(&b, writer.is_done);
	ck_assert_int_eq(writer.result, -EPIPE);
	close_bed(&b, fd);
}
END_TEST

START_TEST(a_writer_that_cannot_wait_may_finish_while_its_head_client_stays)
{
	struct bed b;
	int fd = open_bed(&b, false, HOUR_MS);

	writer.uses_on_room = false;
	writer.n_rows = 1300;
	bed_say(&b, fd, "HEAD /rows" REST "GET /" REST);
	BED_UNTIL(&b, writer.is_done);
	ck_assert_int_eq(writer.n_written, writer.n_rows);
	expect_answers(&b, fd, 1, "200 404 ");
	close_bed(&b, fd);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, the_loop_turns_while_a_client_keeps_up, 0, 2);
	tcase_add_loop_test(tc, a_writer_that_cannot_wait_still_writes, 0, 2);
	tcase_add_test(tc, a_short_burst_is_not_refused);
	tcase_add_test(tc, a_task_does_not_yield_within_a_short_response);
	tcase_add_loop_test(tc, each_of_many_streams_gets_a_whole_time_slice, 0, 2);
	tcase_add_test(tc, a_response_may_be_ended_while_its_writer_yields);
	tcase_add_loop_test(tc, a_finite_response_to_head_does_not_fail, 0, 3);
	tcase_add_loop_test(tc, an_endless_response_to_head_ends, 0, N_CLIENTS + 2);
	tcase_add_loop_test(tc, head_does_not_spin_a_writer_that_cannot_wait, 0, 3);
	tcase_add_test(tc, a_writer_that_cannot_wait_may_finish_while_its_head_client_stays);
}

int
main(void)
{
	return run_suite("http_writer", NULL, NULL, add_tests);
}
