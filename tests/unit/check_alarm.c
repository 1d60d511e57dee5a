/*
 * alarm: the timer of schedules. The core, libuv and the clock are real.
 */
#include <check.h>
#include <errno.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "broodd/core/model/cluster.h"
#include "broodd/loop/alarm.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/step.h"
#include "run_suite.h"

static struct loop loop;
static struct conf_app conf = {
    .name = (char *)"job", .schedule = {.text = (char *)"every 1h", .cron = {.every_s = 3600}}};

static void
perform(struct loop *l, const struct action *a)
{
	(void)l;
	(void)a;
}

static void
on_step(struct loop *l, const struct event *ev)
{
	(void)ev;
	(void)l;
}

static const struct loop_host host = {.perform = perform, .on_step = on_step};

static void (*take_event)(struct loop *l, const struct event *ev);
static unsigned clocks; /* how often the core was told the time of day */
static bool clock_was_set; /* since the timer was set last */

static void
count_clocks(struct loop *l, const struct event *ev)
{
	clocks += ev->kind == EVENT_CLOCK;
	take_event(l, ev);
}

/* In the place of libc's function. Like the kernel, it sets the timer also when it returns ECANCELED. */
int
timerfd_settime(int fd, int flags, const struct itimerspec *new, struct itimerspec *old)
{
	int r = (int)syscall(SYS_timerfd_settime, fd, flags, new, old);

	if (r < 0 || !clock_was_set)
		return r;
	clock_was_set = false;
	errno = ECANCELED;
	return -1;
}

static void
set_up(void)
{
	ck_assert_int_eq(uv_loop_init(&loop.uv), 0);
	ck_assert_int_eq(uv_timer_init(&loop.uv, &loop.timer), 0);
	loop.uv.data = &loop;
	loop.host = &host;
	loop.core = core_new(1);
	ck_assert_ptr_nonnull(loop.core);
	ck_assert_int_eq(step_init(&loop), 0);
	take_event = loop.take_event;
	loop.take_event = count_clocks;
	clocks = 0;
	clock_was_set = false;
}

static void
tear_down(void)
{
	alarm_done(&loop);
	uv_close((uv_handle_t *)&loop.timer, NULL);
	ck_assert_int_eq(uv_run(&loop.uv, UV_RUN_DEFAULT), 0);
	ck_assert_int_eq(uv_loop_close(&loop.uv), 0);
	core_free(loop.core);
	action_list_done(&loop.actions);
	step_done(&loop);
}

START_TEST(schedule_works_after_descriptors_were_short)
{
	const struct core_target target = {.conf = &conf, .workers = 1};
	const struct event job = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = &target, .len = 1}};
	const struct event next = {.kind = EVENT_TIME};
	struct rlimit before, none = {0};

	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
	none.rlim_max = before.rlim_max;
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
	loop_step(&loop, &job);
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
	ck_assert_int_eq(core_next_alarm(loop.core), 0);

	loop_step(&loop, &next);
	for (int i = 0; i < 10 && core_next_alarm(loop.core) == 0; i++)
		(void)uv_run(&loop.uv, UV_RUN_NOWAIT);
	ck_assert_int_gt(core_next_alarm(loop.core), 0);
}
END_TEST

START_TEST(t1_clock_that_is_set_before_the_timer_is_told_to_the_core)
{
	const struct core_target target = {.conf = &conf, .workers = 1};
	const struct event job = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = &target, .len = 1}};

	loop_step(&loop, &job);
	clock_was_set = true; /* the core's answer to the first event sets the timer again */
	for (int i = 0; i < 10; i++)
		(void)uv_run(&loop.uv, UV_RUN_NOWAIT);
	ck_assert_uint_eq(clocks, 2);
	ck_assert_int_gt(core_next_alarm(loop.core), 0);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, t1_clock_that_is_set_before_the_timer_is_told_to_the_core);
	tcase_add_test(t, schedule_works_after_descriptors_were_short);
}

int
main(void)
{
	return run_suite("alarm", set_up, tear_down, add_tests);
}
