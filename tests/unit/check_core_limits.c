/*
 * check_core_limits: workers that die again and again after they were ready, and workers that are
 * replaced because they have grown too old or too large.
 */
#include "core_support.h"

static void
setup(void)
{
	core_support_setup();
	conf.ready = READY_NOTIFY;
}

static void
app_is_up(unsigned workers)
{
	configure_as((struct core_target){.workers = workers}, 0, 0);
	for (worker_id w = 1; w <= workers; w++) {
		spawned(w);
		gets_ready(w, READY_BY_NOTIFY);
	}
}

static const struct slot *
slot(unsigned i)
{
	return core->apps->slots[i];
}

/* The slot waits between these bounds, which allow for the jitter. */
static void
waits(unsigned i, uint64_t least_us, uint64_t most_us)
{
	ck_assert_int_eq(slot(i)->state, SLOT_BACKOFF);
	ck_assert_uint_ge(slot_next_deadline(slot(i)), now + least_us);
	ck_assert_uint_le(slot_next_deadline(slot(i)), now + most_us);
}

START_TEST(death_soon_after_ready_waits_longer_each_time)
{
	conf.min_uptime_ms = 1000;
	app_is_up(1);
	for (worker_id w = 1; w <= 4; w++) {
		uint64_t delay_us = 100 * MS << (w - 1);

		later(200 * MS);
		exited(w, 3, 0);
		waits(0, delay_us, delay_us * 5 / 4);
		ck_assert_ptr_nonnull(strstr(slot(0)->reason, "exit 3, 200ms after it was ready"));
		later(delay_us * 5 / 4);
		spawned(w + 1);
		gets_ready(w + 1, READY_BY_NOTIFY);
	}
	later(1 * SEC);
	exited(5, 3, 0);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN)); /* it had lived for long enough */
}
END_TEST

START_TEST(worker_that_an_operator_kills_is_replaced_at_once)
{
	struct event ev = {.kind = EVENT_KILL, .app = "web", .kill = {.signal = SIGKILL}};

	conf.min_uptime_ms = 1000;
	app_is_up(1);
	take(&ev);
	exited(1, 0, SIGKILL);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
}
END_TEST

START_TEST(crash_limit_gives_up_a_slot_until_an_operator_acts)
{
	struct event ev = {.kind = EVENT_START, .app = "web"};

	conf.crash_limit = 3;
	conf.crash_window_ms = 600000;
	app_is_up(2);
	for (worker_id w = 3; w <= 4; w++) {
		exited(w == 3 ? 1 : 3, 3, 0);
		later(60 * SEC);
		spawned(w);
		gets_ready(w, READY_BY_NOTIFY);
	}
	exited(4, 3, 0);
	ck_assert_int_eq(slot(0)->state, SLOT_FAILED);
	ck_assert_str_eq(slot(0)->reason, "3 crashes within 10m (crash_limit), last: exit 3");
	ck_assert(has_note(NOTE_SLOT_FAILED));
	ck_assert_int_eq(slot(1)->state, SLOT_SERVING);
	take(&ev);
	spawned(5);
	gets_ready(5, READY_BY_NOTIFY);
	exited(5, 3, 0);
	ck_assert_int_eq(slot(0)->state, SLOT_STARTING);
}
END_TEST

/* --- limits of a worker -------------------------------------------------------------------- */

static void
uses(worker_id w, uint64_t bytes)
{
	const struct memory_sample item = {.worker = w, .bytes = bytes};
	struct event ev = {.kind = EVENT_MEMORY, .memory = {.items = &item, .len = 1}};

	take(&ev);
}

static void
has_served(worker_id w, uint64_t n)
{
	struct event ev = {.kind = EVENT_REQUESTS, .worker = w, .requests = {.n = n}};

	take(&ev);
}

START_TEST(without_a_limit_nothing_is_armed)
{
	app_is_up(4);
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
}
END_TEST

START_TEST(old_workers_are_replaced_one_after_the_other)
{
	conf.max_lifetime_ms = 3600000;
	app_is_up(3);
	ck_assert_uint_gt(core_next_deadline(core), now + 3239 * SEC);
	for (int i = 0; i < 3; i++) { /* each has a time of its own */
		later(core_next_deadline(core) - now);
		ck_assert(has_note(NOTE_LIMIT_PASSED));
		ck_assert_uint_eq(count(ACTION_SPAWN), i == 0);
	}
	ck_assert_uint_le(now, (100 + 3600) * SEC);
	for (worker_id w = 4; w <= 6; w++) {
		spawned(w);
		ck_assert_ptr_null(find(ACTION_SIGNAL));
		gets_ready(w, READY_BY_NOTIFY);
		ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
		ck_assert_uint_eq(app_count_ready(core->apps), 3);
		later(0);
		ck_assert_uint_eq(count(ACTION_SPAWN), w < 6);
	}
}
END_TEST

START_TEST(program_that_runs_only_once_leaves_no_second_gap)
{
	conf.handover = HANDOVER_AFTER;
	conf.max_memory = 600 << 20;
	app_is_up(2);
	uses(1, 700 << 20);
	uses(2, 700 << 20);
	later(0);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(slot(0)->state, SLOT_BACKOFF); /* until its process has ended */
	exited(1, 0, 0);
	spawned(3);
	ck_assert_int_eq(slot(1)->state, SLOT_SERVING);
	gets_ready(3, READY_BY_NOTIFY);
	later(0);
	ck_assert_int_eq(slot(1)->state, SLOT_BACKOFF);
}
END_TEST

START_TEST(large_worker_is_replaced_and_a_huge_one_killed)
{
	conf.max_memory = 600 << 20;
	conf.max_memory_hard = 1 << 30;
	app_is_up(2);
	ck_assert_uint_eq(core_next_deadline(core), now + 1 * SEC);
	later(1 * SEC);
	ck_assert_ptr_nonnull(find(ACTION_MEASURE));
	ck_assert_uint_eq(core_next_deadline(core), now + 10 * SEC);
	uses(2, 600 << 20);
	ck_assert_uint_eq(actions.len, 0);
	uses(2, 700 << 20);
	later(0);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 1);
	uses(1, 2ull << 30);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 0);
	exited(1, 0, SIGKILL);
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_LIMIT);
	ck_assert_str_eq(find(ACTION_OBITUARY)->text,
	    "killed by SIGKILL: using 2048M of memory (max_memory_hard = 1G)");
}
END_TEST

START_TEST(worker_that_grows_is_replaced_before_it_passes_the_limit)
{
	struct memory_sample item = {.worker = 2, .bytes = 560 << 20, .next_bytes = 610 << 20};
	const struct event ev = {.kind = EVENT_MEMORY, .memory = {.items = &item, .len = 1}};

	conf.max_memory = 600 << 20;
	app_is_up(2);
	take(&ev);
	ck_assert_uint_eq(actions.len, 0); /* far from the limit, growth may end */
	item.bytes = 580 << 20;
	take(&ev);
	later(0);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 1);
}
END_TEST

static void
kernel_killed(worker_id w, uint64_t n)
{
	struct event ev = {.kind = EVENT_OOM_KILLS, .worker = w, .oom_kills = {.n = n}};

	take(&ev);
}

/* KILL ended it, and the kernel counts oom_kills in its control group. */
static void
was_killed(worker_id w, uint64_t oom_kills, bool at_limit)
{
	struct event ev = {.kind = EVENT_EXITED, .worker = w};

	ev.exited.end.code = -1;
	ev.exited.end.signal = SIGKILL;
	ev.exited.oom_kills = oom_kills;
	ev.exited.oom_of_worker = true;
	ev.exited.oom_at_limit = at_limit;
	take(&ev);
}

START_TEST(worker_that_loses_a_process_to_the_kernel_is_reported_once)
{
	app_is_up(2);
	kernel_killed(1, 2);
	ck_assert_uint_eq(actions.len, 0); /* it may be the worker itself, which ends in a moment */
	later(3 * SEC);
	ck_assert(has_note(NOTE_PROCESS_KILLED));
	ck_assert_ptr_nonnull(strstr(find(ACTION_NOTE)->text, "killed 2 child processes"));
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
	kernel_killed(1, 3);
	exited(1, 1, 0); /* it can't go on without that process */
	ck_assert(has_note(NOTE_PROCESS_KILLED));
	ck_assert_ptr_nonnull(strstr(find(ACTION_NOTE)->text, "killed 1 child process "));
}
END_TEST

START_TEST(worker_that_the_kernel_kills_is_told_from_one_that_lost_a_process)
{
	conf.max_memory_hard = 1 << 30;
	app_is_up(3);
	kernel_killed(1, 1);
	was_killed(1, 1, false);
	ck_assert(!has_note(NOTE_PROCESS_KILLED));
	ck_assert_str_eq(find(ACTION_OBITUARY)->text, "killed by the kernel: out of memory");
	was_killed(2, 4, true);
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_OOM);
	ck_assert_str_eq(find(ACTION_OBITUARY)->text,
	    "killed by the kernel: out of memory (max_memory_hard = 1G)");
	kernel_killed(3, 1);
	later(3 * SEC);
	was_killed(3, 1, false); /* by somebody else */
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_SIGNAL);
}
END_TEST

START_TEST(worker_is_replaced_after_its_requests)
{
	conf.max_requests = 1000;
	app_is_up(2);
	has_served(1, 900);
	ck_assert_uint_eq(actions.len, 0);
	has_served(1, 1000);
	later(0);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 0);
	/* The other one has not spoken in all that time. It is said once. */
	later(10 * SEC);
	ck_assert(has_note(NOTE_UNCOUNTED));
	ck_assert_uint_eq(count(ACTION_NOTE), 1);
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
}
END_TEST

START_TEST(worker_without_successor_is_not_replaced)
{
	conf.restart = RESTART_NEVER;
	conf.max_memory = 600 << 20;
	conf.max_lifetime_ms = 1000;
	conf.max_requests = 1;
	app_is_up(1);
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
	uses(1, 700 << 20);
	ck_assert_uint_eq(actions.len, 0);
}
END_TEST

START_TEST(worker_that_asked_to_go_is_replaced_though_a_rollout_failed)
{
	struct event ev = {.kind = EVENT_REPLACE, .worker = 1, .text = {.reason = "memory"}};

	app_is_up(1);
	configure_as((struct core_target){.workers = 1}, 1, 0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	take(&ev);
	later(0);
	spawned(2);
	exited(2, 1, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
	later(1 * SEC);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 1);
}
END_TEST

/* _i: 0 = it gives up, 1 = it is retried forever, 2 = the same in its turn to be recycled */
START_TEST(slot_that_cannot_start_does_not_keep_old_workers)
{
	conf.max_requests = 1000;
	conf.handover = HANDOVER_AFTER;
	conf.no_restart_codes[125] = _i == 0;
	app_is_up(2);
	if (_i == 2) {
		has_served(2, 1000);
		later(0);
	}
	exited(2, _i == 2 ? 0 : 125, 0);
	if (slot(1)->current) {
		spawned(3);
		exited(3, 125, 0);
	}
	ck_assert_int_eq(slot(1)->state, _i == 0 ? SLOT_FAILED : SLOT_BACKOFF);
	has_served(1, 1000);
	later(0);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	exited(1, 0, 0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(limits_hold_while_a_rollout_waits_for_an_old_generation)
{
	conf.max_requests = 1000;
	conf.stop_timeout_ms = 3600000;
	app_is_up(1);
	configure_as((struct core_target){.workers = 1}, 1, 0);
	spawned(2);
	gets_ready(2, READY_BY_NOTIFY); /* worker 1 drains for long */
	configure_as((struct core_target){.workers = 1}, 2, 0);
	ck_assert_int_eq(core->apps->rollout.state, ROLLOUT_WAITING);
	has_served(2, 1000);
	later(0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	spawned(3);
	gets_ready(3, READY_BY_NOTIFY);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_loop_test(t, slot_that_cannot_start_does_not_keep_old_workers, 0, 3);
	tcase_add_test(t, limits_hold_while_a_rollout_waits_for_an_old_generation);
	tcase_add_test(t, death_soon_after_ready_waits_longer_each_time);
	tcase_add_test(t, worker_that_an_operator_kills_is_replaced_at_once);
	tcase_add_test(t, crash_limit_gives_up_a_slot_until_an_operator_acts);
	tcase_add_test(t, without_a_limit_nothing_is_armed);
	tcase_add_test(t, old_workers_are_replaced_one_after_the_other);
	tcase_add_test(t, program_that_runs_only_once_leaves_no_second_gap);
	tcase_add_test(t, large_worker_is_replaced_and_a_huge_one_killed);
	tcase_add_test(t, worker_that_grows_is_replaced_before_it_passes_the_limit);
	tcase_add_test(t, worker_that_loses_a_process_to_the_kernel_is_reported_once);
	tcase_add_test(t, worker_that_the_kernel_kills_is_told_from_one_that_lost_a_process);
	tcase_add_test(t, worker_is_replaced_after_its_requests);
	tcase_add_test(t, worker_without_successor_is_not_replaced);
	tcase_add_test(t, worker_that_asked_to_go_is_replaced_though_a_rollout_failed);
}

int
main(void)
{
	return run_suite("core limits", setup, teardown, add_tests);
}
