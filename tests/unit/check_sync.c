/*
 * check_sync: mutexes, wait groups, timer channels, brood_poll() and the standard descriptors. Most tests
 * run twice: on a loop (_i is 0) and on a scheduler.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "brood.h"
#include "run_suite.h"

#define TASKS 10

static struct brood_mutex *mutex;
static struct brood_group *group;
static int fds[2];

static void
setup(void)
{
	mutex = brood_mutex_new();
	group = brood_group_new();
	ck_assert_int_eq(pipe(fds), 0);
}

static void
teardown(void)
{
	brood_mutex_free(mutex);
	brood_group_free(group);
}

static void
run_task(bool on_sched, brood_task_fn *fn)
{
	struct brood_sched *sched = on_sched ? brood_sched_new(3) : NULL;
	struct brood_loop *loop = on_sched ? NULL : brood_loop_new();

	if (on_sched) {
		ck_assert_int_eq(brood_go_on(sched, fn, NULL), 0);
		ck_assert_int_eq(brood_sched_join(sched), 0);
		return;
	}
	ck_assert_ptr_nonnull(brood_main(loop, fn, NULL));
	ck_assert_int_eq(brood_run(loop), 0);
	brood_loop_free(loop);
}

static uint64_t
now_ms(void)
{
	return uv_hrtime() / 1000000;
}

static bool
is_blocking(int fd)
{
	return (fcntl(fd, F_GETFL) & O_NONBLOCK) == 0;
}

/* --- mutexes and wait groups ----------------------------------------------------------------- */

static int
increment_slowly(void *counter)
{
	for (int i = 0; i < 20; i++) {
		int before;

		ck_assert_int_eq(brood_mutex_lock(mutex), 0);
		before = *(int *)counter;
		ck_assert_int_eq(brood_yield(), 0);
		*(int *)counter = before + 1;
		ck_assert_int_eq(brood_mutex_unlock(mutex), 0);
	}
	return brood_group_done(group);
}

static int
count_under_mutex(void *arg)
{
	int counter = 0;

	(void)arg;
	ck_assert_int_eq(brood_group_wait(group), 0);
	for (int round = 1; round <= 2; round++) {
		ck_assert_int_eq(brood_group_add(group, TASKS), 0);
		for (int i = 0; i < TASKS; i++)
			brood_detach(brood_go(NULL, 0, increment_slowly, &counter));
		ck_assert_int_eq(brood_group_wait(group), 0);
		ck_assert_int_eq(counter, round * TASKS * 20);
	}
	return 0;
}

START_TEST(a_mutex_is_held_across_waits_and_a_group_is_reusable)
{
	run_task(_i, count_under_mutex);
}
END_TEST

static int
misuse(void *arg)
{
	struct brood_chan *chan = brood_chan_new(1);

	ck_assert_int_eq(brood_mutex_unlock(mutex), -EPERM);
	ck_assert_int_eq(brood_group_done(group), -EINVAL);
	ck_assert_int_eq(brood_group_add(group, 1), 0);
	ck_assert_int_eq(brood_group_add(group, INT_MAX), -EINVAL);
	ck_assert_int_eq(brood_mutex_lock(mutex), 0);
	brood_deadline(2);
	ck_assert_int_eq(brood_mutex_lock(mutex), -ETIMEDOUT);
	brood_deadline(2);
	ck_assert_int_eq(brood_group_wait(group), -ETIMEDOUT);
	brood_cancel(brood_self());
	ck_assert_int_eq(brood_mutex_unlock(mutex), 0);
	ck_assert_int_eq(brood_group_done(group), 0);
	ck_assert_int_eq(brood_chan_try_send(chan, arg), 0);
	ck_assert_int_eq(brood_chan_try_send(chan, arg), -EAGAIN);
	brood_chan_close(chan);
	ck_assert_int_eq(brood_chan_try_send(chan, arg), -EPIPE);
	brood_chan_free(chan);
	return 0;
}

START_TEST(misuse_is_an_error_and_a_canceled_task_can_clean_up)
{
	run_task(_i, misuse);
}
END_TEST

/* --- timer channels -------------------------------------------------------------------------- */

static int
use_timers(void *arg)
{
	uint64_t began_ms = now_ms();
	struct brood_chan *ticker = brood_chan_ticker(2), *once = brood_chan_after(30);
	struct brood_chan *never = brood_chan_after(UINT64_MAX);
	struct brood_case cases[] = {{.chan = once}, {.chan = ticker}, {.chan = never}};
	uintptr_t ticks = 0;
	void *value;
	int r;

	while ((r = brood_select(cases, 3, -1)) == 1)
		ticks += (uintptr_t)cases[1].value;
	ck_assert_int_eq(r, 0);
	ck_assert_int_eq(cases[0].result, 0);
	ck_assert_uint_ge(now_ms() - began_ms, 30);
	ck_assert_int_eq(brood_chan_recv(once, NULL), -EPIPE);
	/* Missed ticks are counted, and the ticker does not drift. */
	ck_assert_int_eq(brood_chan_recv(ticker, &value), 0);
	ticks += (uintptr_t)value;
	ck_assert_uint_ge(ticks, 15);
	ck_assert_uint_le(ticks, (now_ms() - began_ms) / 2);
	ck_assert_int_eq(brood_select(&cases[2], 1, 3), -ETIMEDOUT);
	ck_assert_int_eq(brood_chan_send(ticker, arg), -EPIPE);
	brood_chan_close(ticker);
	ck_assert_int_eq(brood_chan_recv(ticker, NULL), -EPIPE);
	if (brood_self() != NULL) {
		brood_deadline(2);
		ck_assert_int_eq(brood_chan_recv(never, NULL), -ETIMEDOUT);
	}
	for (int i = 0; i < 3; i++)
		brood_chan_free(cases[i].chan);
	return 0;
}

/* _i is 2 in a thread without a loop. */
START_TEST(timers_are_channels)
{
	if (_i < 2)
		run_task(_i, use_timers);
	else
		ck_assert_int_eq(use_timers(NULL), 0);
}
END_TEST

/* --- brood_poll() ---------------------------------------------------------------------------- */

static int
write_later(void *arg)
{
	(void)arg;
	ck_assert_int_eq(brood_sleep(2), 0);
	return write(fds[1], "x", 1) == 1 ? 0 : -errno;
}

static int
poll_foreign_descriptors(void *arg)
{
	(void)arg;
	/* As libpq does, this closes with close(2), and gets the same numbers again. */
	for (int i = 0; i < 3; i++) {
		struct brood_task *writer;

		ck_assert_int_eq(brood_poll(fds[0], POLLIN, 0), -EAGAIN);
		ck_assert_int_eq(brood_poll(fds[0], POLLIN, 2), -ETIMEDOUT);
		ck_assert_int_eq(brood_poll(fds[1], POLLIN | POLLOUT, -1), POLLOUT);
		writer = brood_go(NULL, 0, write_later, NULL);
		ck_assert_int_eq(brood_poll(fds[0], POLLIN, -1), POLLIN);
		ck_assert_int_eq(brood_join(writer), 0);
		ck_assert(is_blocking(fds[0]));
		(void)close(fds[1]);
		ck_assert_int_eq(brood_poll(fds[0], POLLIN, -1), POLLIN | POLLHUP);
		(void)close(fds[0]);
		ck_assert_int_eq(brood_poll(fds[0], POLLIN, -1), -EBADF);
		ck_assert_int_eq(pipe(fds), 0);
	}
	ck_assert_int_eq(brood_poll(fds[0], POLLPRI, -1), -EINVAL);
	ck_assert_int_eq(brood_poll(-1, POLLIN, -1), -EBADF);
	return 0;
}

START_TEST(poll_leaves_nothing_behind)
{
	ck_assert_int_eq(brood_poll(fds[0], POLLIN, 0), -EPERM);
	run_task(_i, poll_foreign_descriptors);
}
END_TEST

/* --- standard descriptors -------------------------------------------------------------------- */

static char much[1 << 20];

static int
write_much(void *arg)
{
	(void)arg;
	ck_assert_int_eq(brood_sleep(2), 0);
	return (int)brood_write(STDERR_FILENO, much, sizeof much);
}

/* The pipe holds less than is written, so on a loop either call would hang if it blocked. */
static int
pipe_to_self(void *arg)
{
	struct brood_task *writer = brood_go(NULL, 0, write_much, arg);
	char data[8192];
	ssize_t n;

	for (size_t left = sizeof much; left > 0; left -= (size_t)n) {
		n = brood_read(STDIN_FILENO, data, sizeof data);
		ck_assert_int_gt(n, 0);
	}
	ck_assert_int_eq(brood_join(writer), sizeof much);
	ck_assert(is_blocking(STDIN_FILENO) && is_blocking(STDERR_FILENO));
	return 0;
}

START_TEST(standard_descriptors_stay_blocking)
{
	int saved = dup(STDERR_FILENO);

	ck_assert_int_eq(dup2(fds[0], STDIN_FILENO), STDIN_FILENO);
	ck_assert_int_eq(dup2(fds[1], STDERR_FILENO), STDERR_FILENO);
	run_task(_i, pipe_to_self);
	ck_assert_int_eq(dup2(saved, STDERR_FILENO), STDERR_FILENO);
	(void)close(saved);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 300);
	tcase_add_loop_test(tc, a_mutex_is_held_across_waits_and_a_group_is_reusable, 0, 2);
	tcase_add_loop_test(tc, misuse_is_an_error_and_a_canceled_task_can_clean_up, 0, 2);
	tcase_add_loop_test(tc, timers_are_channels, 0, 3);
	tcase_add_loop_test(tc, poll_leaves_nothing_behind, 0, 2);
	tcase_add_loop_test(tc, standard_descriptors_stay_blocking, 0, 2);
}

int
main(void)
{
	return run_suite("sync", setup, teardown, add_tests);
}
