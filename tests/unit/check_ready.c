/*
 * ready: how a worker reports that it is ready, on real descriptors.
 */
#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "broodd/worker/ready.h"
#include "run_suite.h"

static struct loop loop;
static struct proc worker = {.loop = &loop, .worker = 1};
static enum ready_by told; /* by the last EVENT_READY */
static unsigned events;

static void
take_event(struct loop *l, const struct event *ev)
{
	(void)l;
	ck_assert_int_eq(ev->kind, EVENT_READY);
	told = ev->ready.by;
	events++;
}

static void
set_up(void)
{
	ck_assert_int_eq(uv_loop_init(&loop.uv), 0);
	loop.uv.data = &loop;
	loop.take_event = take_event;
}

static void
tear_down(void)
{
	ck_assert_int_eq(uv_run(&loop.uv, UV_RUN_DEFAULT), 0);
	ck_assert_int_eq(uv_loop_close(&loop.uv), 0);
}

START_TEST(newline_on_the_descriptor_means_ready)
{
	struct readiness *r;
	int ends[2];

	ck_assert_int_eq(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
	r = readiness_open(&worker, -1, ends[0]);
	ck_assert_ptr_nonnull(r);
	ck_assert_int_eq(write(ends[1], "up", 2), 2);
	readiness_drain(r);
	ck_assert_uint_eq(events, 0);
	ck_assert_int_eq(write(ends[1], "\n", 1), 1);
	readiness_drain(r);
	ck_assert_uint_eq(events, 1);
	ck_assert_int_eq(told, READY_BY_FD);
	readiness_close(r);
	(void)close(ends[1]);
}
END_TEST

static void
note_readable(uv_poll_t *h, int status, int ready)
{
	*(bool *)h->data = status == 0 && ready == UV_READABLE;
}

/* The descriptor is closed once the worker is ready, and its number is reused long before the worker exits. */
START_TEST(exit_leaves_the_next_owner_of_the_descriptor_alone)
{
	bool is_readable = false;
	uv_poll_t other = {.data = &is_readable};
	struct readiness *r;
	int ends[2], next[2];

	ck_assert_int_eq(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
	ck_assert_int_eq(pipe2(next, O_CLOEXEC | O_NONBLOCK), 0);
	r = readiness_open(&worker, -1, ends[0]);
	ck_assert_int_eq(write(ends[1], "\n", 1), 1);
	readiness_drain(r);
	ck_assert_int_eq(fcntl(next[0], F_DUPFD_CLOEXEC, ends[0]), ends[0]);
	ck_assert_int_eq(uv_poll_init(&loop.uv, &other, ends[0]), 0);
	ck_assert_int_eq(uv_poll_start(&other, UV_READABLE, note_readable), 0);
	(void)uv_run(&loop.uv, UV_RUN_NOWAIT); /* adds it to the epoll set */

	readiness_close(r);
	ck_assert_int_eq(write(next[1], "x", 1), 1);
	(void)uv_run(&loop.uv, UV_RUN_NOWAIT);
	ck_assert(is_readable);

	uv_close((uv_handle_t *)&other, NULL);
	(void)uv_run(&loop.uv, UV_RUN_NOWAIT);
	for (int i = 0; i < 2; i++) {
		(void)close(ends[i]);
		(void)close(next[i]);
	}
}
END_TEST

/* The kernel may refuse to watch a descriptor, as it does for a file. */
START_TEST(descriptor_that_cannot_be_watched_is_an_error)
{
	int file = open("/proc/self/exe", O_RDONLY | O_CLOEXEC), ends[2];

	ck_assert_int_ge(file, 0);
	ck_assert_int_eq(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
	ck_assert_ptr_null(readiness_open(&worker, file, ends[0]));
	ck_assert_int_eq(fcntl(file, F_GETFD), -1);
	ck_assert_int_eq(fcntl(ends[0], F_GETFD), -1);
	(void)close(ends[1]);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, newline_on_the_descriptor_means_ready);
	tcase_add_test(t, exit_leaves_the_next_owner_of_the_descriptor_alone);
	tcase_add_test(t, descriptor_that_cannot_be_watched_is_an_error);
}

int
main(void)
{
	return run_suite("ready", set_up, tear_down, add_tests);
}
