/*
 * check_core: single decisions of the core, each from the events that lead to it. Whole lives are
 * tests/sim's work; what stands here is what a reader wants to see spelled out.
 */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <string.h>

#include "lib/util/mem.h"
#include "core_support.h"

static void
setup(void)
{
	core_support_setup();
	conf.ready = READY_NOTIFY;
}

static const struct action *
find_last(enum action_kind kind)
{
	for (size_t i = actions.len; i > 0; i--)
		if (actions.items[i - 1].kind == kind)
			return &actions.items[i - 1];
	return NULL;
}

static void
configure(unsigned workers, int cookie, request_id request)
{
	configure_as((struct core_target){.workers = workers}, cookie, request);
}

static void
ready(worker_id w)
{
	gets_ready(w, READY_BY_NOTIFY);
}

static void
app_is_up(unsigned workers)
{
	configure(workers, 0, 0);
	for (worker_id w = 1; w <= workers; w++) {
		spawned(w);
		ready(w);
	}
}

START_TEST(first_start_spawns_all_slots_at_once)
{
	configure(4, 0, 7);
	ck_assert_uint_eq(count(ACTION_SPAWN), 4);
	ck_assert_ptr_null(find(ACTION_REPLY));
}
END_TEST

START_TEST(start_is_answered_when_the_last_slot_is_ready)
{
	configure(2, 0, 7);
	spawned(1);
	spawned(2);
	ready(1);
	ck_assert_ptr_null(find(ACTION_REPLY));
	ready(2);
	ck_assert_ptr_nonnull(find(ACTION_REPLY));
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(p1_death_after_ready_is_replaced_at_once)
{
	app_is_up(2);
	exited(1, 0, SIGSEGV);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 0);
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_SIGNAL);
	ck_assert(!find(ACTION_OBITUARY)->obituary.expected);
}
END_TEST

START_TEST(p2_all_slots_failed_at_first_start_ends_the_master)
{
	configure(1, 0, 7);
	conf.restart_limit = 2;
	spawned(1);
	exited(1, 1, 0);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	later(SEC);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	spawned(2);
	exited(2, 1, 0);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(find(ACTION_EXIT));
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 1);
}
END_TEST

START_TEST(p4_configured_code_fails_the_slot)
{
	conf.no_restart_codes[3] = 1;
	app_is_up(2);
	exited(1, 3, 0);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_FAILED);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_SERVING);
}
END_TEST

START_TEST(p11_daemon_is_permanent_also_when_its_child_said_ready)
{
	struct event ev = {.kind = EVENT_EXITED, .worker = 1, .exited = {.left = 1, .left_lives = true}};

	app_is_up(2);
	take(&ev);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_FAILED);
	ck_assert_ptr_nonnull(strstr(core->apps->slots[0]->reason, "in the foreground"));
}
END_TEST

START_TEST(p5_exec_failure_is_permanent)
{
	struct event ev = {.kind = EVENT_EXEC_FAILED, .worker = 1};

	ev.exec_failed.error = ENOENT;
	ev.exec_failed.stage = "exec";
	configure(1, 0, 7);
	spawned(1);
	take(&ev);
	exited(1, 127, 0);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_EXEC);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 1);
}
END_TEST

START_TEST(p6_never_ready_is_stopped_and_counts_as_failed_start)
{
	configure(1, 0, 7);
	spawned(1);
	later(10 * SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
}
END_TEST

START_TEST(worker_that_lives_after_its_time_may_count_as_ready)
{
	conf.ready = READY_CHANNEL;
	conf.ready_assumed = true;
	configure(1, 0, 0);
	spawned(1);
	later(conf.ready_timeout_ms * MS);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_SERVING);
}
END_TEST

START_TEST(only_a_late_clean_exit_ends_a_start_without_readiness)
{
	conf.ready = READY_NOTIFY;
	conf.clean_exit_after_ms = 1000;
	configure_as((struct core_target){.workers = 1}, 0, 1);
	spawned(1);
	later(_i == 1 ? 999 * MS : SEC);
	exited(1, _i == 2, 0);
	ck_assert_uint_eq(count(ACTION_SPAWN), _i == 0);
	ck_assert_uint_eq(count(ACTION_REPLY), _i == 0);
	ck_assert_int_eq(slot_is_failing(core->apps->slots[0]), _i != 0);
}
END_TEST

START_TEST(report_that_does_not_count_is_logged_with_the_reason)
{
	conf.ready = READY_EXEC;
	configure(1, 0, 0);
	spawned(1);
	gets_ready(1, READY_BY_NOTIFY);
	ck_assert_str_eq(
	    find(ACTION_NOTE)->text, "reported ready (notify): ignored because ready = exec");
}
END_TEST

START_TEST(signal_to_an_app_is_answered_with_the_number_of_its_workers)
{
	struct event ev = {
	    .kind = EVENT_SIGNAL, .request = 1, .app = "web", .signal.signal = SIGHUP};

	app_is_up(1 + (unsigned)_i);
	take(&ev);
	ck_assert_str_eq(find(ACTION_REPLY)->text,
	    _i == 0 ? "sent SIGHUP to 1 worker of web" : "sent SIGHUP to 2 workers of web");
}
END_TEST

START_TEST(stop_signal_may_go_to_the_whole_group)
{
	conf.stop_group = _i;
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.group, _i);
}
END_TEST

START_TEST(p9_ignored_stop_signal_escalates_to_abort_and_kill)
{
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	later(3 * SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	later(500 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
	ck_assert(find(ACTION_SIGNAL)->signal.group);
	exited(1, 0, SIGKILL);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 0);
}
END_TEST

START_TEST(p10_unkillable_worker_is_given_up_and_shows_in_the_exit_code)
{
	app_is_up(1);
	shut_down(SHUTDOWN_NOW);
	ck_assert_int_eq(find_last(ACTION_SIGNAL)->signal.signal, SIGKILL);
	ck_assert_ptr_null(find(ACTION_EXIT));
	later(CORE_KILL_WAIT_MS * MS);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 71);
}
END_TEST

START_TEST(p15_exit_while_asked_to_stop_is_expected)
{
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	exited(1, 0, SIGTERM);
	ck_assert(find(ACTION_OBITUARY)->obituary.expected);
	ck_assert_ptr_null(find(ACTION_SPAWN));
}
END_TEST

START_TEST(p16_closed_channel_gets_grace_then_a_replacement)
{
	app_is_up(1);
	simple(EVENT_SPOKE, 1);
	simple(EVENT_CHANNEL_CLOSED, 1);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	later(CORE_CHANNEL_GRACE_MS * MS);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_SERVING);
}
END_TEST

START_TEST(f1_failed_fork_waits_and_is_not_charged)
{
	struct event ev = {.kind = EVENT_SPAWN_FAILED, .worker = 1};

	ev.spawn_failed.error = EAGAIN;
	ev.spawn_failed.transient = true;
	configure(1, 0, 7);
	for (int i = 0; i < 30; i++) {
		take(&ev);
		ck_assert_int_eq(core->apps->slots[0]->state, SLOT_STARTING);
		later(CORE_SPAWN_RETRY_MS * MS);
		ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	}
	ck_assert_uint_eq(core->apps->slots[0]->backoff.boot.len, 0);
}
END_TEST

/* The system has no room for worker w now. */
static void
refused(worker_id w)
{
	struct event ev = {.kind = EVENT_SPAWN_FAILED, .worker = w};

	ev.spawn_failed.error = EMFILE;
	ev.spawn_failed.transient = true;
	ev.spawn_failed.what = "socketpair";
	take(&ev);
}

/* Three slots, of which the system has room for one. */
static void
start_short(request_id request)
{
	configure(3, 0, request);
	spawned(1);
	ready(1);
	refused(2);
	refused(3);
}

START_TEST(f2_shortage_is_told_once_a_minute_with_its_remedy)
{
	unsigned told = 0;

	configure(1, 0, 7);
	for (int i = 0; i < 100; i++) {
		refused(1);
		told += has_note(NOTE_SPAWN_WAITING);
		later(CORE_SPAWN_RETRY_MS * MS);
	}
	ck_assert_uint_eq(told, 2);
	ck_assert_ptr_nonnull(strstr(core->apps->slots[0]->current->reason, "Too many open files"));
	ck_assert_ptr_nonnull(strstr(core->apps->slots[0]->current->reason, "LimitNOFILE="));
}
END_TEST

/* _i: 0 = nobody waits for the start, 1 = somebody does, 2 = the same, and a worker starts that may free some */
START_TEST(f2_lasting_shortage_ends_a_start_that_somebody_waits_for)
{
	core_set_awaited(core, _i > 0);
	configure(2, 0, 7);
	spawned(1);
	if (_i < 2)
		ready(1);
	for (int i = 0; i < CORE_SHORTAGE_TRIES; i++) {
		refused(2);
		ck_assert_ptr_null(find(ACTION_REPLY));
		later(CORE_SPAWN_RETRY_MS * MS);
	}
	refused(2);
	ck_assert_int_eq(core->apps->slots[1]->state, _i == 1 ? SLOT_FAILED : SLOT_STARTING);
	if (_i != 1)
		return;
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(strstr(find(ACTION_REPLY)->text, "Too many open files (tried 5 times)"));
	ck_assert_ptr_nonnull(strstr(find(ACTION_REPLY)->text, "ulimit -Hn"));
}
END_TEST

START_TEST(f2_reload_to_fewer_workers_ends_a_shortage)
{
	start_short(7);
	ck_assert_int_eq(core_start_stage(core), START_OVER);
	configure(1, 1, 9);
	ck_assert_uint_eq(core->apps->target_len, 1);
	spawned(4);
	ready(4);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(core->apps->slots[0]->generation->number, 2);
	ck_assert(core->first_start.is_over);
}
END_TEST

START_TEST(f2_scale_to_fewer_workers_ends_a_shortage)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .request = 9};

	start_short(7);
	ev.scale.workers = 1;
	take(&ev);
	ck_assert_uint_eq(count(ACTION_REPLY), 2); /* of the start, too */
	ck_assert_uint_eq(core->apps->slots_len, 1);
}
END_TEST

START_TEST(f2_rollout_that_gets_no_process_fails_in_time)
{
	start_short(0);
	configure(3, 1, 9);
	for (unsigned ms = 0; ms < conf.ready_timeout_ms; ms += CORE_SPAWN_RETRY_MS) {
		refused(4);
		ck_assert_ptr_null(find(ACTION_REPLY));
		later(CORE_SPAWN_RETRY_MS * MS);
	}
	refused(4);
	ck_assert_ptr_nonnull(find(ACTION_REPLY));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_SERVING);
	ck_assert_uint_eq(core->apps->slots[0]->generation->number, 1);
}
END_TEST

static void
finds_no_keeper(worker_id w)
{
	struct event ev = {.kind = EVENT_EXEC_FAILED, .worker = w};

	ev.exec_failed.error = EPIPE;
	ev.exec_failed.transient = true;
	ev.exec_failed.stage = "set up bind() interception";
	spawned(w);
	take(&ev);
	exited(w, 125, 0);
}

/* _i: the old worker stops first. */
START_TEST(rollout_survives_a_keeper_that_dies_during_a_start)
{
	conf.handover = _i ? HANDOVER_AFTER : HANDOVER_BESIDE;
	app_is_up(1);
	configure(1, 1, 9);
	if (_i)
		exited(1, 0, 0);
	finds_no_keeper(2);
	ck_assert_ptr_null(find(ACTION_REPLY));
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	spawned(3);
	ready(3);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(rollout_fails_if_every_keeper_dies)
{
	app_is_up(1);
	configure(1, 1, 9);
	finds_no_keeper(2);
	finds_no_keeper(3);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_int_eq(core->apps->slots[0]->current->id, 1);
}
END_TEST

START_TEST(w7_ready_while_stopping_is_ignored)
{
	configure(1, 0, 7);
	spawned(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ready(1);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_RESTING);
	ck_assert_int_eq(core->apps->slots[0]->leaving->state, WORKER_STOPPING);
}
END_TEST

START_TEST(rollout_starts_one_replacement_and_keeps_the_old_worker)
{
	app_is_up(3);
	configure(3, 1, 9);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_uint_eq(app_count_ready(core->apps), 3);
	spawned(4);
	ready(4);
	ck_assert_uint_eq(app_count_ready(core->apps), 3);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(draining_worker_does_not_hold_up_the_rollout)
{
	app_is_up(2);
	configure(2, 1, 9);
	for (worker_id w = 3; w <= 4; w++) {
		spawned(w);
		ready(w);
	}
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(app_count_leaving(core->apps), 2);
}
END_TEST

START_TEST(p3_failed_rollout_at_slot_zero_leaves_all_as_it_was)
{
	app_is_up(2);
	configure(2, 1, 9);
	spawned(3);
	exited(3, 1, 0);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(find(ACTION_FORGET));
	ck_assert_ptr_eq(find(ACTION_FORGET)->launch, &cookies[1]);
	ck_assert_uint_eq(app_count_ready(core->apps), 2);
	ck_assert_uint_eq(core->apps->slots[0]->current->generation->number, 1);
	configure(2, 2, 10);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(p3_failed_rollout_at_a_later_slot_goes_back)
{
	struct event verified = {.kind = EVENT_VERIFIED, .app = "web"};

	app_is_up(2);
	configure(2, 1, 9);
	spawned(3);
	ready(3);
	exited(1, 0, 0);
	spawned(4);
	exited(4, 1, 0);
	ck_assert_ptr_eq(find(ACTION_VERIFY)->launch, &cookies[0]);
	verified.verified.intact = true;
	take(&verified);
	ck_assert_ptr_eq(find(ACTION_SPAWN)->launch, &cookies[0]);
	ck_assert_uint_eq(app_count_ready(core->apps), 2);
	spawned(5);
	ready(5);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_uint_eq(core->apps->slots[0]->current->generation->number, 1);
}
END_TEST

START_TEST(files_changed_in_place_leave_switched_slots_alone)
{
	struct event verified = {.kind = EVENT_VERIFIED, .app = "web"};

	app_is_up(2);
	configure(2, 1, 9);
	spawned(3);
	ready(3);
	spawned(4);
	exited(4, 1, 0);
	verified.verified.what = "app.js";
	take(&verified);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(strstr(find(ACTION_REPLY)->text, "app.js"));
	ck_assert_uint_eq(core->apps->slots[0]->current->generation->number, 2);
	ck_assert_uint_eq(core->apps->slots[1]->current->generation->number, 1);
}
END_TEST

START_TEST(s4_reloads_pile_up_to_one_running_and_one_pending)
{
	app_is_up(1);
	for (int i = 1; i <= 10; i++)
		configure(1, i, (request_id)i);
	ck_assert_ptr_nonnull(core->apps->ops);
	ck_assert_ptr_nonnull(core->apps->ops->next);
	ck_assert_ptr_null(core->apps->ops->next->next);
	ck_assert_uint_eq(core->apps->ops->next->requests_len, 9);
	ck_assert_ptr_eq(core->apps->ops->next->target->launch, &cookies[10]);
}
END_TEST

START_TEST(s5_term_during_a_rollout_stops_both_generations)
{
	app_is_up(1);
	configure(1, 1, 9);
	spawned(2);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 2);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	exited(1, 0, 0);
	exited(2, 0, 0);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 0);
}
END_TEST

START_TEST(s5_reload_during_the_first_start_waits_for_it)
{
	configure(1, 0, 7);
	spawned(1);
	configure(1, 1, 8);
	ck_assert_ptr_null(find(ACTION_REPLY));
	ck_assert_ptr_null(find(ACTION_EXIT));
	ready(1);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(first_start_is_over_when_all_that_is_left_fails)
{
	configure(2, 0, 0);
	ck_assert_int_eq(core_start_stage(core), START_UNDER_WAY);
	spawned(1);
	spawned(2);
	exited(1, 1, 0);
	ck_assert_int_eq(core_start_stage(core), START_UNDER_WAY);
	ready(2);
	ck_assert_int_eq(core_start_stage(core), START_OVER);
	later(SEC);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_int_eq(core_start_stage(core), START_OVER);
	ck_assert(!core->first_start.is_over);
}
END_TEST

START_TEST(first_start_in_which_nothing_serves_is_failing)
{
	configure(1, 0, 0);
	spawned(1);
	exited(1, 1, 0);
	ck_assert_int_eq(core_start_stage(core), START_FAILING);
	later(SEC);
	spawned(2);
	ck_assert_int_eq(core_start_stage(core), START_FAILING);
	ready(2);
	ck_assert_int_eq(core_start_stage(core), START_OVER);
}
END_TEST

START_TEST(second_start_tries_what_has_failed_during_the_first)
{
	struct event failure = {.kind = EVENT_EXEC_FAILED, .worker = 1};
	const struct event start = {.kind = EVENT_START, .app = "web", .request = 8};

	failure.exec_failed.error = ENOENT;
	failure.exec_failed.stage = "exec";
	configure(3, 0, 7);
	for (worker_id w = 1; w <= 3; w++)
		spawned(w);
	take(&failure);
	exited(1, 127, 0);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_FAILED);
	exited(2, 1, 0);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_BACKOFF);
	take(&start);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 0);
	later(SEC);
	for (worker_id w = 4; w <= 5; w++)
		spawned(w);
	for (worker_id w = 3; w <= 5; w++)
		ready(w);
	ck_assert_uint_eq(count(ACTION_REPLY), 2);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(reload_does_not_wait_for_a_start_in_trouble)
{
	configure(1, 0, 7);
	spawned(1);
	exited(1, 1, 0);
	configure(1, 1, 8);
	ck_assert_ptr_null(find(ACTION_REPLY));
	ck_assert_ptr_eq(find(ACTION_SPAWN)->launch, &cookies[1]);
	spawned(2);
	ready(2);
	ck_assert_uint_eq(count(ACTION_REPLY), 2);
	ck_assert_int_eq(find_last(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(s6_second_signal_kills_now)
{
	app_is_up(1);
	shut_down(SHUTDOWN_QUICK);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	shut_down(SHUTDOWN_NOW);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
}
END_TEST

START_TEST(worker_may_report_that_it_stops_after_the_stop_signal)
{
	app_is_up(1);
	shut_down(SHUTDOWN_QUICK);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	simple(EVENT_STOPPING, 1);
	ck_assert(!has_note(NOTE_IGNORED));
}
END_TEST

START_TEST(drain_delay_keeps_serving_before_the_stop_signal)
{
	conf.drain_delay_ms = 2000;
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	later(2 * SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(worker_that_speaks_is_asked_before_it_is_signalled)
{
	app_is_up(1);
	simple(EVENT_SPOKE, 1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(find(ACTION_DRAIN)->drain.deadline_ms, 3000);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	simple(EVENT_STOPPING, 1);
	later(2 * SEC);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	later(1 * SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(silence_after_drain_brings_the_stop_signal)
{
	app_is_up(1);
	simple(EVENT_SPOKE, 1);
	shut_down(SHUTDOWN_GRACEFUL);
	later(CORE_DRAIN_ACK_MS * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(exactly_one_worker_leads_and_the_lead_moves_on)
{
	app_is_up(2);
	simple(EVENT_SPOKE, 1);
	simple(EVENT_SPOKE, 2);
	ck_assert(core->apps->slots[0]->current->leads);
	exited(1, 0, SIGKILL);
	ck_assert(core->apps->slots[1]->current->leads);
	ck_assert(find(ACTION_LEADER)->leader.leads);
}
END_TEST

START_TEST(scale_down_removes_the_highest_slot)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .request = 5};

	ev.scale.workers = 2;
	app_is_up(3);
	take(&ev);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1003);
	ck_assert_ptr_null(find(ACTION_REPLY));
	exited(3, 0, 0);
	ck_assert_uint_eq(find(ACTION_SLOT_GONE)->slot_gone.slots, 2);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(scaled_app_keeps_its_number_over_a_reload_that_says_nothing_new)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web"};

	ev.scale.workers = 3;
	app_is_up(2);
	take(&ev);
	spawned(3);
	ready(3);
	configure(2, 1, 9);
	ck_assert_uint_eq(core->apps->target_len, 3);
}
END_TEST

START_TEST(m4_standstill_of_the_master_moves_deadlines)
{
	configure(1, 0, 7);
	spawned(1);
	later(60 * SEC);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	ck_assert_int_eq(find(ACTION_NOTE)->note.kind, NOTE_LATE);
	ready(1);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_SERVING);
}
END_TEST

START_TEST(m4_standstill_does_not_double_a_long_deadline)
{
	conf.ready_timeout_ms = 3600 * 1000;
	configure(1, 0, 7);
	spawned(1);
	later(3605 * SEC);
	ck_assert(has_note(NOTE_LATE));
	ck_assert_uint_eq(core_next_deadline(core), now + CORE_FORGIVEN_MS * MS);
}
END_TEST

START_TEST(kill_of_a_worker_counts_as_the_operators)
{
	struct event ev = {.kind = EVENT_KILL, .app = "web", .request = 3};

	ev.kill.slot = 0;
	ev.kill.signal = SIGKILL;
	app_is_up(1);
	take(&ev);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
	exited(1, 0, SIGKILL);
	ck_assert_int_eq(find(ACTION_OBITUARY)->obituary.cause, CAUSE_OPERATOR);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(kill_reaches_a_worker_that_is_being_stopped)
{
	struct event ev = {.kind = EVENT_STOP, .app = "web"};

	app_is_up(1);
	take(&ev);
	ev = (struct event){.kind = EVENT_KILL, .app = "web", .request = 3};
	ev.kill.signal = SIGKILL;
	take(&ev);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(find(ACTION_SIGNAL)->worker, 1);
	exited(1, 0, SIGKILL);
	take(&ev);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
}
END_TEST

START_TEST(removed_app_is_drained_and_gone)
{
	struct event ev = {.kind = EVENT_CONFIGURE, .request = 4};

	app_is_up(1);
	take(&ev);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	exited(1, 0, 0);
	ck_assert_ptr_nonnull(find(ACTION_APP_GONE));
	ck_assert_ptr_nonnull(find(ACTION_FORGET));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_ptr_null(core->apps);
}
END_TEST

/* --- what a worker leaves behind ------------------------------------------------------------- */

static void
exited_leaving(worker_id w, int code, int sig, unsigned left)
{
	struct event ev = {.kind = EVENT_EXITED, .worker = w};

	ev.exited.end.code = sig ? -1 : code;
	ev.exited.end.signal = sig;
	ev.exited.left = left;
	take(&ev);
}

/* The signal that the last event led to, 0 = none. */
static int
signalled(void)
{
	return find(ACTION_SIGNAL) ? find(ACTION_SIGNAL)->signal.signal : 0;
}

START_TEST(program_behind_a_shell_gets_the_stop_signal_when_the_shell_has_ended)
{
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_int_eq(signalled(), SIGTERM);
	exited_leaving(1, 0, SIGTERM, 1);
	ck_assert_int_eq(signalled(), SIGTERM);
	ck_assert_ptr_nonnull(find(ACTION_OBITUARY));
	ck_assert_ptr_null(find(ACTION_EXIT));
	simple(EVENT_GONE, 1);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 0);
}
END_TEST

START_TEST(what_is_left_has_the_rest_of_the_stop_timeout)
{
	app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	later(2 * SEC);
	exited_leaving(1, 0, 0, 2);
	later(1 * SEC - 1);
	ck_assert_int_eq(signalled(), 0);
	later(1);
	ck_assert_int_eq(signalled(), SIGABRT);
	later(500 * MS);
	ck_assert_int_eq(signalled(), SIGKILL);
}
END_TEST

START_TEST(successor_of_a_crashed_worker_waits_for_a_port_that_is_not_the_masters)
{
	const struct slot *s;

	app_is_up(1);
	s = core->apps->slots[0];
	exited_leaving(1, 0, SIGSEGV, 1);
	ck_assert_int_eq(signalled(), SIGTERM);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	later(2 * SEC);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	ck_assert_int_eq(s->state, SLOT_BACKOFF);
	simple(EVENT_GONE, 1);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	ck_assert_int_eq(s->state, SLOT_STARTING);
}
END_TEST

START_TEST(successor_of_a_crashed_worker_starts_at_once_on_the_masters_sockets)
{
	conf.listen_len = 1;
	app_is_up(1);
	exited_leaving(1, 0, SIGSEGV, 3);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	ck_assert_int_eq(signalled(), SIGTERM);
}
END_TEST

START_TEST(what_survives_kill_holds_up_nobody)
{
	app_is_up(1);
	exited_leaving(1, 0, SIGSEGV, 1);
	later(3 * SEC); /* ABRT */
	later(500 * MS); /* KILL */
	for (unsigned ms = 0; ms < CORE_KILL_WAIT_MS; ms += 500) {
		ck_assert_ptr_null(find(ACTION_SPAWN));
		later(500 * MS);
	}
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	simple(EVENT_GONE, 1);
	shut_down(SHUTDOWN_NOW);
	spawned(2);
	exited(2, 0, SIGKILL);
	ck_assert_int_eq(find(ACTION_EXIT)->exit.code, 0);
}
END_TEST

/* Worker 2 hangs in the kernel. */
START_TEST(no_operation_waits_for_what_survives_kill)
{
	static const enum event_kind kinds[] = {
	    EVENT_RESTART, EVENT_STOP, EVENT_SCALE, EVENT_DRAIN, EVENT_CONFIGURE};
	struct event ev = {.kind = kinds[_i], .app = "web", .request = 9};

	app_is_up(2);
	if (ev.kind == EVENT_RESTART)
		ev.target =
		    (struct core_target){.conf = &conf, .launch = &cookies[1], .workers = 2};
	else if (ev.kind == EVENT_SCALE)
		ev.scale.workers = 1;
	else if (ev.kind == EVENT_DRAIN)
		ev.drain.slot = 1;
	take(&ev);
	if (ev.kind != EVENT_SCALE && ev.kind != EVENT_DRAIN)
		exited(1, 0, 0);
	later(3 * SEC); /* ABRT */
	later(500 * MS); /* KILL */
	ck_assert_ptr_null(find(ACTION_REPLY));
	later(CORE_KILL_WAIT_MS * MS);
	if (ev.kind == EVENT_RESTART) {
		ck_assert_uint_eq(count(ACTION_SPAWN), 2);
		return;
	}
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 9);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

/* The replacement of slot 0 needs the old worker's place, and slot 1 has none to give. */
START_TEST(rollout_without_surge_ends_though_a_slot_has_given_up)
{
	conf.max_surge = 0;
	conf.max_unavailable = 1;
	conf.no_restart_codes[42] = 1;
	app_is_up(2);
	exited(2, 42, 0);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_FAILED);
	configure(_i == 0 ? 1 : 2, 1, 9);
	if (_i == 0) { /* slot 1 goes */
		exited(1, 0, 0);
		spawned(3);
		ready(3);
		ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
		return;
	}
	spawned(3); /* slot 1 comes first, and gives up again */
	ready(3);
	ck_assert_int_eq(core_find_worker(core, 1)->state, WORKER_STOPPING);
	exited(3, 42, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED) || find(ACTION_VERIFY));
}
END_TEST

START_TEST(every_pair_of_states_is_legal_or_refused)
{
	unsigned legal = 0;

	for (int a = 0; a < WORKER_STATE_MAX; a++)
		for (int b = 0; b < WORKER_STATE_MAX; b++)
			legal += worker_state_is_legal((enum worker_state)a, (enum worker_state)b);
	ck_assert_uint_eq(legal, 21);
	for (int b = 0; b < WORKER_STATE_MAX; b++)
		ck_assert(!worker_state_is_legal(WORKER_DEAD, (enum worker_state)b));
	ck_assert(!worker_state_is_legal(WORKER_STATE_MAX, WORKER_IDLE));
	ck_assert(!slot_state_is_legal(SLOT_RESTING, SLOT_SERVING));
	ck_assert(!slot_state_is_legal(SLOT_FAILED, SLOT_SERVING));
	ck_assert(!rollout_state_is_legal(ROLLOUT_BACK, ROLLOUT_FORWARD));
	ck_assert(!rollout_state_is_legal(ROLLOUT_NONE, ROLLOUT_BACK));
}
END_TEST

START_TEST(f6_memory_that_ends_leaves_the_state_as_it_was)
{
	struct core_target t = {.conf = &conf, .launch = &cookies[1], .workers = 2};
	struct event ev = {.kind = EVENT_RELOAD, .app = "web", .request = 9};
	int rc = -ENOMEM;

	app_is_up(2);
	ev.target = t;
	for (unsigned long n = 1; rc == -ENOMEM && n < 50; n++) {
		mem_fail_at(n, 1);
		actions.len = 0;
		rc = core_step(core, now, &ev, &actions);
		mem_fail_at(0, 0);
		ck_assert_ptr_null(core_check(core));
		ck_assert_uint_eq(app_count_ready(core->apps), 2);
	}
	ck_assert_int_eq(rc, 0);
}
END_TEST

START_TEST(f6_rollout_that_finds_no_memory_goes_on_when_there_is_some)
{
	struct core_target t = {.conf = &conf, .launch = &cookies[1], .workers = 2};
	struct event ev = {.kind = EVENT_RELOAD, .app = "web", .request = 9, .target = t};

	app_is_up(2);
	ck_assert_int_eq(core_step(core, now, &ev, &actions), 0);
	mem_fail_at(1, 1);
	take(&(struct event){.kind = EVENT_WEIGHED, .app = "web"});
	mem_fail_at(0, 0);
	ck_assert_ptr_null(find(ACTION_SPAWN));
	ck_assert_ptr_null(find(ACTION_REPLY));
	ck_assert(core_next_deadline(core) <= now + SEC);
	now += SEC;
	take(&(struct event){.kind = EVENT_TIME});
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(f6_memory_that_ends_at_the_first_start_delays_or_refuses_it)
{
	struct core_target t = {.conf = &conf, .launch = &cookies[1], .workers = 2};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = 9};

	ev.configure.targets = &t;
	ev.configure.len = 1;
	for (unsigned long n = 1; n < 50; n++) {
		teardown();
		setup();
		/* Once, and from then on for the rest of the event. */
		for (unsigned long times = 1; times < 100; times += 50) {
			mem_fail_at(n, times);
			actions.len = 0;
			(void)core_step(core, now, &ev, &actions);
			mem_fail_at(0, 0);
			ck_assert_ptr_null(core_check(core));
		}
		now += 2 * SEC;
		take(&(struct event){.kind = EVENT_TIME});
	}
}
END_TEST

#define MANY 100

/* Returns true if each worker that waits for its process has an action that starts one. */
static bool
all_spawns_are_out(void)
{
	unsigned waiting = 0;

	for (const struct worker *w = core->workers; w; w = w->by_id.next)
		waiting += w->spawn.pending;
	return waiting == count(ACTION_SPAWN) && waiting == core->pending_spawns;
}

/* The list of actions grows while a hundred workers start. Each time it may find no memory, once or for the rest of
 * the event. */
START_TEST(f6_memory_that_ends_in_a_large_start_loses_no_worker)
{
	struct core_target t = {.conf = &conf, .launch = &cookies[1], .workers = MANY};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = 9};
	bool is_over = false;

	ev.configure.targets = &t;
	ev.configure.len = 1;
	for (unsigned long n = 1; !is_over; n++) {
		teardown();
		setup();
		mem_fail_at(n, _i == 0 ? 1 : ULONG_MAX);
		actions.len = 0;
		(void)core_step(core, now, &ev, &actions);
		is_over = mem_calls() < n;
		mem_fail_at(0, 0);
		ck_assert_ptr_null(core_check(core));
		ck_assert_msg(all_spawns_are_out(), "allocation %lu", n);
		later(CORE_SPAWN_RETRY_MS * MS);
		ck_assert_uint_eq(core->pending_spawns, HASH_CNT(by_id, core->workers));
	}
}
END_TEST

static unsigned
count_replies(request_id request)
{
	unsigned n = 0;

	for (size_t i = 0; i < actions.len; i++)
		n += actions.items[i].kind == ACTION_REPLY &&
		     actions.items[i].reply.request == request;
	return n;
}

/* The stop of many workers needs more room than a step has at its beginning. */
START_TEST(f6_an_answer_for_which_there_is_no_memory_comes_later)
{
	const struct core_target t = {.conf = &conf, .launch = &cookies[1], .workers = MANY};
	const struct event reload = {.kind = EVENT_RELOAD, .app = "web", .request = 9, .target = t};
	const struct event stop = {
	    .kind = EVENT_SHUTDOWN, .request = 10, .shutdown = {.mode = SHUTDOWN_GRACEFUL}};
	unsigned replies[2] = {0, 0}, exits = 0;

	conf.max_surge = MANY;
	app_is_up(MANY);
	take(&reload);
	for (worker_id w = MANY + 1; w <= 2 * MANY; w++)
		spawned(w);
	action_list_done(&actions);
	mem_fail_at(4, 1000); /* after the room for the step, and the request */
	ck_assert_int_eq(core_step(core, now, &stop, &actions), 0);
	mem_fail_at(0, 0);
	ck_assert_uint_le(actions.len, 64);
	for (worker_id w = 1; exits == 0 && w <= 2 * MANY + 1; w++) {
		replies[0] += count_replies(9);
		exited(w, 0, 0);
		replies[1] += count_replies(10);
		exits += count(ACTION_EXIT);
	}
	ck_assert_uint_eq(replies[0], 1);
	ck_assert_uint_eq(replies[1], 1);
	ck_assert_uint_eq(exits, 1);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, first_start_spawns_all_slots_at_once);
	tcase_add_test(t, start_is_answered_when_the_last_slot_is_ready);
	tcase_add_test(t, kill_reaches_a_worker_that_is_being_stopped);
	tcase_add_loop_test(t, f6_memory_that_ends_in_a_large_start_loses_no_worker, 0, 2);
	tcase_add_test(t, p1_death_after_ready_is_replaced_at_once);
	tcase_add_test(t, p2_all_slots_failed_at_first_start_ends_the_master);
	tcase_add_test(t, p4_configured_code_fails_the_slot);
	tcase_add_test(t, p5_exec_failure_is_permanent);
	tcase_add_test(t, p11_daemon_is_permanent_also_when_its_child_said_ready);
	tcase_add_test(t, p6_never_ready_is_stopped_and_counts_as_failed_start);
	tcase_add_test(t, worker_that_lives_after_its_time_may_count_as_ready);
	tcase_add_loop_test(t, only_a_late_clean_exit_ends_a_start_without_readiness, 0, 3);
	tcase_add_test(t, report_that_does_not_count_is_logged_with_the_reason);
	tcase_add_loop_test(t, signal_to_an_app_is_answered_with_the_number_of_its_workers, 0, 2);
	tcase_add_loop_test(t, stop_signal_may_go_to_the_whole_group, 0, 2);
	tcase_add_test(t, p9_ignored_stop_signal_escalates_to_abort_and_kill);
	tcase_add_test(t, p10_unkillable_worker_is_given_up_and_shows_in_the_exit_code);
	tcase_add_test(t, p15_exit_while_asked_to_stop_is_expected);
	tcase_add_test(t, p16_closed_channel_gets_grace_then_a_replacement);
	tcase_add_test(t, f1_failed_fork_waits_and_is_not_charged);
	tcase_add_test(t, f2_shortage_is_told_once_a_minute_with_its_remedy);
	tcase_add_loop_test(t, f2_lasting_shortage_ends_a_start_that_somebody_waits_for, 0, 3);
	tcase_add_test(t, f2_reload_to_fewer_workers_ends_a_shortage);
	tcase_add_test(t, f2_scale_to_fewer_workers_ends_a_shortage);
	tcase_add_test(t, f2_rollout_that_gets_no_process_fails_in_time);
	tcase_add_loop_test(t, rollout_survives_a_keeper_that_dies_during_a_start, 0, 2);
	tcase_add_test(t, rollout_fails_if_every_keeper_dies);
	tcase_add_test(t, w7_ready_while_stopping_is_ignored);
	tcase_add_test(t, rollout_starts_one_replacement_and_keeps_the_old_worker);
	tcase_add_test(t, draining_worker_does_not_hold_up_the_rollout);
	tcase_add_test(t, p3_failed_rollout_at_slot_zero_leaves_all_as_it_was);
	tcase_add_test(t, p3_failed_rollout_at_a_later_slot_goes_back);
	tcase_add_test(t, files_changed_in_place_leave_switched_slots_alone);
	tcase_add_test(t, s4_reloads_pile_up_to_one_running_and_one_pending);
	tcase_add_test(t, s5_term_during_a_rollout_stops_both_generations);
	tcase_add_test(t, s5_reload_during_the_first_start_waits_for_it);
	tcase_add_test(t, first_start_is_over_when_all_that_is_left_fails);
	tcase_add_test(t, first_start_in_which_nothing_serves_is_failing);
	tcase_add_test(t, second_start_tries_what_has_failed_during_the_first);
	tcase_add_test(t, reload_does_not_wait_for_a_start_in_trouble);
	tcase_add_test(t, s6_second_signal_kills_now);
	tcase_add_test(t, worker_may_report_that_it_stops_after_the_stop_signal);
	tcase_add_test(t, drain_delay_keeps_serving_before_the_stop_signal);
	tcase_add_test(t, worker_that_speaks_is_asked_before_it_is_signalled);
	tcase_add_test(t, silence_after_drain_brings_the_stop_signal);
	tcase_add_test(t, exactly_one_worker_leads_and_the_lead_moves_on);
	tcase_add_test(t, scale_down_removes_the_highest_slot);
	tcase_add_test(t, scaled_app_keeps_its_number_over_a_reload_that_says_nothing_new);
	tcase_add_test(t, m4_standstill_of_the_master_moves_deadlines);
	tcase_add_test(t, m4_standstill_does_not_double_a_long_deadline);
	tcase_add_test(t, kill_of_a_worker_counts_as_the_operators);
	tcase_add_test(t, removed_app_is_drained_and_gone);
	tcase_add_test(t, program_behind_a_shell_gets_the_stop_signal_when_the_shell_has_ended);
	tcase_add_test(t, what_is_left_has_the_rest_of_the_stop_timeout);
	tcase_add_test(t, successor_of_a_crashed_worker_waits_for_a_port_that_is_not_the_masters);
	tcase_add_test(t, successor_of_a_crashed_worker_starts_at_once_on_the_masters_sockets);
	tcase_add_test(t, what_survives_kill_holds_up_nobody);
	tcase_add_loop_test(t, no_operation_waits_for_what_survives_kill, 0, 5);
	tcase_add_loop_test(t, rollout_without_surge_ends_though_a_slot_has_given_up, 0, 2);
	tcase_add_test(t, every_pair_of_states_is_legal_or_refused);
	tcase_add_test(t, f6_memory_that_ends_leaves_the_state_as_it_was);
	tcase_add_test(t, f6_rollout_that_finds_no_memory_goes_on_when_there_is_some);
	tcase_add_test(t, f6_memory_that_ends_at_the_first_start_delays_or_refuses_it);
	tcase_add_test(t, f6_an_answer_for_which_there_is_no_memory_comes_later);
}

int
main(void)
{
	return run_suite("core", setup, teardown, add_tests);
}
