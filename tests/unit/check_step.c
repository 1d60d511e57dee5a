/*
 * step: events that have to wait, because a step is under way or memory is short, reach the core as they were. The
 * core and libuv are real, and the test performs the actions.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/clock.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/step.h"
#include "run_suite.h"
#include "steady_clock.h"

static struct loop loop;
static struct conf_app conf;
static uint64_t deadline_handled_us;

/* Raises the event with texts that are gone afterwards. */
static void
step_with(enum event_kind kind, const char *text)
{
	struct event ev = {.kind = kind, .worker = 1};
	char passing[64];

	(void)snprintf(passing, sizeof(passing), "%s", text);
	if (kind == EVENT_LISTENS)
		ev.listens.address = passing;
	else
		ev.text.reason = passing;
	loop_step(&loop, &ev);
	memset(passing, 'x', sizeof(passing) - 1);
}

/* Starts the worker, which listens at once. */
static void
perform(struct loop *l, const struct action *a)
{
	struct event ev = {.kind = EVENT_SPAWNED, .worker = a->worker, .spawned = {.pid = 100}};

	if (a->kind != ACTION_SPAWN)
		return;
	loop_step(l, &ev);
	step_with(EVENT_LISTENS, "tcp:*:3000");
}

static void
on_step(struct loop *l, const struct event *ev)
{
	(void)l;
	if (ev->kind == EVENT_TIME)
		deadline_handled_us = clock_now_us();
}

static const struct loop_host host = {.perform = perform, .on_step = on_step};

static void
set_up(void)
{
	const struct core_target target = {
	    .conf = &conf, .workers = 1, .plan = {.intercepted = true, .picks_addresses = true}};
	const struct event ev = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = &target, .len = 1}};

	ignore_stalls();
	conf = (struct conf_app){
	    .name = (char *)"web", .ready_timeout_ms = 10000, .stop_timeout_ms = 10000};
	ck_assert_int_eq(uv_loop_init(&loop.uv), 0);
	ck_assert_int_eq(uv_timer_init(&loop.uv, &loop.timer), 0);
	loop.uv.data = &loop;
	loop.host = &host;
	loop.core = core_new(1);
	ck_assert_ptr_nonnull(loop.core);
	ck_assert_int_eq(step_init(&loop), 0);
	loop_step(&loop, &ev);
}

static void
tear_down(void)
{
	uv_close((uv_handle_t *)&loop.timer, NULL);
	ck_assert_int_eq(uv_run(&loop.uv, UV_RUN_DEFAULT), 0);
	ck_assert_int_eq(uv_loop_close(&loop.uv), 0);
	core_free(loop.core);
	action_list_done(&loop.actions);
	step_done(&loop);
}

static const struct worker *
worker(void)
{
	return loop.core->apps->slots[0]->current;
}

START_TEST(event_that_is_raised_in_a_step_keeps_its_text)
{
	ck_assert_uint_eq(worker()->shown.at.len, 1);
	ck_assert_str_eq(worker()->shown.at.text[0], "tcp:*:3000");
}
END_TEST

START_TEST(f6_event_that_finds_no_memory_comes_later_with_its_text)
{
	action_list_done(&loop.actions);
	mem_fail_at(1, 1);
	step_with(EVENT_LISTENS, "tcp:*:4000");
	mem_fail_at(0, 0);
	ck_assert_uint_eq(worker()->shown.at.len, 1);
	for (int turns = 0; turns < 10 && worker()->shown.at.len == 1; turns++)
		(void)uv_run(&loop.uv, UV_RUN_ONCE);
	ck_assert_uint_eq(worker()->shown.at.len, 2);
	ck_assert_str_eq(worker()->shown.at.text[1], "tcp:*:4000");
}
END_TEST

/* The workers may have stood still as long as the master. */
START_TEST(m4_deadline_that_a_short_standstill_passed_waits_as_long_again)
{
	const uint64_t late_us = 500000;
	uint64_t resumed_us;

	step_with(EVENT_STOPPING, "");
	ck_assert_uint_ne(loop.armed_us, CORE_NO_DEADLINE);
	advance_clock((int)((loop.armed_us + late_us - clock_now_us()) / 1000));
	resumed_us = clock_now_us();
	while (deadline_handled_us == 0)
		(void)uv_run(&loop.uv, UV_RUN_ONCE);
	ck_assert_uint_ge(deadline_handled_us - resumed_us, late_us - 10000);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, m4_deadline_that_a_short_standstill_passed_waits_as_long_again);
	tcase_add_test(t, event_that_is_raised_in_a_step_keeps_its_text);
	tcase_add_test(t, f6_event_that_finds_no_memory_comes_later_with_its_text);
}

int
main(void)
{
	return run_suite("step", set_up, tear_down, add_tests);
}
