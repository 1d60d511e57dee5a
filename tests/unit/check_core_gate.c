/*
 * The gate between a worker's start and its first client, and the commands that wait for it.
 */
#include "core_support.h"

static const struct worker *
worker(worker_id id)
{
	return core_find_worker(core, id);
}

static void
setup(void)
{
	core_support_setup();
	conf.ready_timeout_ms = conf.restart_delay_max_ms = 60000;
	conf.handover = HANDOVER_BESIDE;
}

static struct core_target
target(unsigned flags, int cookie)
{
	return (struct core_target){.conf = &conf,
	    .launch = &cookies[cookie],
	    .workers = 1,
	    .plan = plan_for(flags),
	    .same_ports = true};
}

static void
command(enum event_kind kind, struct core_target t)
{
	take(&(struct event){.kind = kind, .app = "web", .request = 9, .target = t});
}

static void
to_next_deadline(void)
{
	later(core_next_deadline(core) - now);
}

/* Lets time pass until the worker is no longer starting, or `most` is over. It wants a CPU all the
 * time, and gets one part in `slowdown`. Returns the time that has passed. */
static uint64_t
load(worker_id id, uint64_t most, unsigned slowdown)
{
	uint64_t began = now;

	cpu_sample.sampled.is_active = true;
	while (worker(id)->state == WORKER_STARTING && now < began + most) {
		uint64_t step = core_next_deadline(core) - now;

		cpu_sample.sampled.run_us += step / slowdown;
		cpu_sample.sampled.wait_us += step - step / slowdown;
		later(step);
	}
	cpu_sample.sampled.is_active = false;
	return now - began;
}

/* Fails each worker as soon as it starts, until a command is answered or `most` is over. */
static uint64_t
fail_starts(uint64_t most)
{
	uint64_t began = now;

	while (now < began + most && core->apps->slots[0]->current) {
		worker_id id = core->apps->slots[0]->current->id;

		spawned(id);
		exited(id, 1, 0);
		if (find(ACTION_REPLY) || core_next_deadline(core) == CORE_NO_DEADLINE)
			break;
		while (core->apps->slots[0]->state == SLOT_BACKOFF)
			to_next_deadline();
	}
	return now - began;
}

static void
start_reporting_job(void)
{
	configure_as(target(INTERCEPTED, 0), 0, 0);
	spawned(1);
	gets_ready(1, READY_BY_NOTIFY);
}

/* --- idle time ------------------------------------------------------------------------------- */

START_TEST(loading_time_is_not_silence)
{
	configure_as(target(_i == 0 ? INTERCEPTED : NODE, 0), 0, 0);
	spawned(1);
	load(1, 20 * SEC, 1);
	ck_assert_int_eq(worker(1)->state, WORKER_STARTING);
	to_next_deadline();
	ck_assert_int_eq(worker(1)->state, WORKER_READY);
}
END_TEST

START_TEST(the_cap_counts_cpu_time_and_only_the_first_worker_waits_for_it)
{
	const unsigned slowdown = _i == 0 ? 1 : 10;

	configure_as(target(INTERCEPTED, 0), 0, 0);
	spawned(1);
	ck_assert_uint_ge(
	    load(1, 1000 * SEC, slowdown), (CORE_LOADING_MAX_MS - 500) * MS * slowdown);
	ck_assert_int_eq(worker(1)->state, WORKER_READY);
	exited(1, 0, SIGKILL);
	spawned(2);
	ck_assert_uint_eq(load(2, 1000 * SEC, slowdown), CORE_ALIVE_READY_MS * MS);
}
END_TEST

START_TEST(a_busy_job_with_a_low_priority_is_ready_by_the_clock)
{
	conf.listen_none = true;
	conf.nice = 19;
	configure_as(target(INTERCEPTED, 0), 0, 0);
	spawned(1);
	ck_assert_uint_le(load(1, 1000 * SEC, 70), CORE_JOB_LOADING_MS * MS + SEC);
	ck_assert_int_eq(worker(1)->state, WORKER_READY);
}
END_TEST

/* Returns how long the worker has to be idle before it is ready. */
static uint64_t
idle_until_ready(worker_id id)
{
	uint64_t began = now;

	spawned(id);
	while (worker(id)->state == WORKER_STARTING)
		to_next_deadline();
	return now - began;
}

static void
configure_with_startsecs(enum conf_restart restart)
{
	conf.restart = restart;
	conf.clean_exit_after_ms = conf.proof_ms = conf.min_uptime_ms = 1000;
	conf.may_be_server = true;
	configure_as(target(INTERCEPTED, 0), 0, 0);
}

START_TEST(a_first_start_needs_only_startsecs)
{
	configure_with_startsecs(RESTART_ON_FAILURE);
	ck_assert_uint_eq(idle_until_ready(1), SEC);
}
END_TEST

START_TEST(a_short_batch_restarts_at_once_and_brings_the_long_wait_back)
{
	configure_with_startsecs(RESTART_ALWAYS);
	ck_assert_uint_eq(idle_until_ready(1), 2500 * MS);
	later(10 * SEC);
	exited(1, 0, 0);
	ck_assert_uint_eq(idle_until_ready(2), SEC);
	later(200 * MS);
	exited(2, 0, 0);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	ck_assert_uint_eq(idle_until_ready(3), CORE_SHOW_MS * MS);
}
END_TEST

START_TEST(waiting_for_a_cpu_does_not_count_toward_ready_timeout)
{
	uint64_t lasted;

	conf.ready = READY_NOTIFY;
	configure_as(target(0, 0), 0, 0);
	spawned(1);
	lasted = load(1, 1000 * SEC, 4);
	ck_assert_int_eq(worker(1)->cause, CAUSE_READY_TIMEOUT);
	ck_assert_uint_gt(lasted, 235 * SEC);
	ck_assert_uint_le(lasted, 240 * SEC);
}
END_TEST

/* --- evidence -------------------------------------------------------------------------------- */

START_TEST(a_report_is_still_required_after_a_failed_reload_and_a_crash)
{
	start_reporting_job();
	command(EVENT_RELOAD, target(INTERCEPTED, 1));
	spawned(2);
	exited(2, 1, 0);
	exited(1, 0, SIGKILL);
	spawned(3);
	to_next_deadline();
	ck_assert_int_eq(worker(3)->cause, CAUSE_READY_TIMEOUT);
}
END_TEST

/* _i: whether another worker is ready. If none is, this one may be waiting for its own port. */
START_TEST(a_listening_server_owes_its_report_while_another_worker_is_ready)
{
	struct core_target t = target(INTERCEPTED, 0);
	worker_id next = 2 + (worker_id)_i;

	t.workers = next - 1;
	configure_as(t, 0, 0);
	for (worker_id id = 1; id < next; id++) {
		spawned(id);
		gets_ready(id, READY_BY_NOTIFY);
	}
	exited(1, 0, SIGKILL);
	spawned(next);
	gets_ready(next, READY_BY_LISTENING);
	later(CORE_SHOW_MS * MS);
	ck_assert_int_eq(worker(next)->state, _i ? WORKER_STARTING : WORKER_READY);
}
END_TEST

START_TEST(restart_and_a_changed_command_erase_the_evidence)
{
	struct core_target t = target(INTERCEPTED, 1);

	start_reporting_job();
	t.may_move = _i == 1;
	command(_i == 0 ? EVENT_RESTART : EVENT_RELOAD, t);
	if (_i == 0)
		exited(1, 0, SIGTERM);
	spawned(2);
	later(CORE_ALIVE_READY_MS * MS);
	ck_assert_int_eq(worker(2)->state, WORKER_READY);
}
END_TEST

/* With take = fds the master does not see listen(). */
START_TEST(a_report_needs_an_accepted_connection_once_a_worker_has_accepted_one)
{
	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	configure_as(target(STEERED, 0), 0, 0);
	spawned(1);
	gets_ready(1, READY_BY_NOTIFY);
	later(0);
	probed(1, PROBE_ACCEPT, true);
	command(EVENT_RELOAD, target(STEERED, 1));
	spawned(2);
	gets_ready(2, READY_BY_NOTIFY);
	later(0);
	to_next_deadline();
	ck_assert_int_eq(worker(2)->cause, CAUSE_READY_TIMEOUT);
	ck_assert_int_eq(worker(1)->state, WORKER_READY);
}
END_TEST

/* Its first worker opens a port only after it has counted as ready. */
static void
reload_server_with_own_port(enum intent intent)
{
	struct core_target next;

	conf.handover = HANDOVER_AFTER;
	configure_as(target(0, 0), 0, 0);
	spawned(1);
	later(CORE_ALIVE_READY_MS * MS);
	cpu_sample.sampled.is_listening = true;
	next = target(0, 1);
	next.intent = intent;
	command(EVENT_RELOAD, next);
	cpu_sample.sampled.is_listening = false;
	exited(1, 0, SIGTERM);
	spawned(2);
	for (int i = 0; i < 8; i++)
		to_next_deadline();
	ck_assert_int_eq(worker(2)->state, WORKER_STARTING);
}

START_TEST(a_reload_waits_for_a_port_that_the_program_opens_alone)
{
	reload_server_with_own_port(INTENT_DEPLOY);
	cpu_sample.sampled.is_listening = true;
	to_next_deadline();
	ck_assert_int_eq(worker(2)->state, WORKER_READY);
}
END_TEST

START_TEST(only_a_reload_by_watch_gives_way_to_the_next_one)
{
	static char pattern[] = "*.js", *patterns[] = {pattern, NULL};

	conf.watch = patterns;
	reload_server_with_own_port(_i ? INTENT_DEPLOY : INTENT_START);
	command(EVENT_RELOAD, target(0, 2));
	to_next_deadline();
	ck_assert_int_eq(worker(2)->state == WORKER_STARTING, _i);
}
END_TEST

START_TEST(such_a_port_that_is_gone_delays_only_one_reload)
{
	reload_server_with_own_port(INTENT_DEPLOY);
	while (now < worker(2)->start_us + conf.ready_timeout_ms * MS)
		to_next_deadline();
	ck_assert_int_eq(worker(2)->state, WORKER_READY);
	later(SEC);
	command(EVENT_RELOAD, target(0, 2));
	exited(2, 0, SIGTERM);
	spawned(3);
	later(CORE_ALIVE_READY_MS * MS);
	ck_assert_int_eq(worker(3)->state, WORKER_READY);
}
END_TEST

/* --- addresses ------------------------------------------------------------------------------- */

static void
listens(worker_id id, const char *address)
{
	take(&(struct event){.kind = EVENT_LISTENS, .worker = id, .listens.address = address});
}

static void
start_with_two_ports(unsigned workers)
{
	struct core_target t = target(INTERCEPTED, 0);

	t.workers = workers;
	configure_as(t, 0, 0);
	for (worker_id id = 1; id <= workers; id++) {
		spawned(id);
		listens(id, "tcp:*:9100");
		listens(id, "tcp:*:3000");
	}
}

/* _i: 0 = a reload that may change the addresses, 1 = a restart, 2 = a crash */
START_TEST(a_side_port_does_not_make_a_worker_ready)
{
	struct core_target t = target(INTERCEPTED, 1);

	start_with_two_ports(1);
	t.may_move = true;
	if (_i < 2)
		command(_i == 0 ? EVENT_RELOAD : EVENT_RESTART, t);
	if (_i > 0)
		exited(1, 0, SIGKILL);
	spawned(2);
	listens(2, "tcp:*:9100");
	later((CORE_SHOW_MS - 1) * MS);
	ck_assert_int_eq(worker(2)->state, WORKER_STARTING);
	listens(2, "tcp:*:3000");
	ck_assert_int_eq(worker(2)->state, WORKER_READY);
}
END_TEST

START_TEST(only_the_first_worker_waits_for_a_port_that_is_gone)
{
	struct core_target t = target(INTERCEPTED, 1);

	start_with_two_ports(2);
	t.workers = 2;
	t.may_move = true;
	command(EVENT_RELOAD, t);
	spawned(3);
	listens(3, "tcp:*:3000");
	ck_assert_int_eq(worker(3)->state, WORKER_STARTING);
	later(CORE_SHOW_MS * MS);
	ck_assert_int_eq(worker(3)->state, WORKER_READY);
	spawned(4);
	listens(4, "tcp:*:3000");
	ck_assert_int_eq(worker(4)->state, WORKER_READY);
}
END_TEST

/* --- clients --------------------------------------------------------------------------------- */

/* _i: whether the master can move an accept queue. */
START_TEST(clients_wait_for_the_check_after_a_crash)
{
	struct core_target t;
	struct steer_seat before, waiting;

	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	conf.ready = READY_HTTP;
	t = target(STEERED, 0);
	t.moves_queues = _i;
	configure_as(t, 0, 0);
	spawned(1);
	probed(1, PROBE_HTTP, true);
	before = core->apps->steer.seats[0];
	exited(1, 0, SIGKILL);
	spawned(2);
	waiting = core->apps->steer.seats[0];
	ck_assert_uint_eq(waiting.seat, before.seat);
	ck_assert_int_eq(waiting.held, !_i);
	ck_assert_int_eq(worker(2)->seat != before.seat, _i);
	probed(2, PROBE_HTTP, true);
	ck_assert_uint_eq(core->apps->steer.seats[0].seat, worker(2)->seat);
	ck_assert(!core->apps->steer.seats[0].held);
}
END_TEST

static void
start_server(struct core_target t, enum probe_kind probe)
{
	configure_as(t, 0, 0);
	spawned(1);
	probed(1, probe, true);
	ck_assert_str_eq(table(), "0.0");
}

/* _i: 0 = a restart, 1 = a reload that stops the old worker first */
START_TEST(clients_queue_while_the_old_worker_ends)
{
	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	conf.handover = HANDOVER_AFTER;
	start_server(target(STEERED, 0), PROBE_ACCEPT);
	command(_i == 0 ? EVENT_RESTART : EVENT_RELOAD, target(STEERED, 1));
	ck_assert_str_eq(table(), "0.1");
	simple(EVENT_EMPTIED, 1);
	simple(EVENT_QUIET, 1);
	later(CORE_SPAWN_RETRY_MS * MS);
	ck_assert_str_eq(table(), "0.1");
	exited(1, 0, 0);
	ck_assert_str_eq(table(), "0.1");
	ck_assert_uint_eq(worker(2)->seat, 1);
}
END_TEST

/* _i: whether the master can move an accept queue. */
START_TEST(clients_queue_for_a_check_only_if_they_can_be_moved)
{
	struct core_target t = target(STEERED, 1);

	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	conf.ready = READY_HTTP;
	start_server(target(STEERED, 0), PROBE_HTTP);
	t.moves_queues = _i;
	command(EVENT_RESTART, t);
	ck_assert_str_eq(table(), _i ? "0.1" : "held off");
	exited(1, 0, 0);
	ck_assert_int_eq(core->apps->steer.seats[0].held, !_i);
	ck_assert_int_eq(worker(2)->seat != core->apps->steer.seats[0].seat, _i);
}
END_TEST

START_TEST(clients_do_not_queue_at_a_slot_that_a_restart_removes)
{
	struct core_target t = target(STEERED, 0);

	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	t.workers = 2;
	configure_as(t, 0, 0);
	for (worker_id id = 1; id <= 2; id++) {
		spawned(id);
		probed(id, PROBE_ACCEPT, true);
	}
	command(EVENT_RESTART, target(STEERED, 1));
	ck_assert_str_eq(table(), "held off");
}
END_TEST

START_TEST(clients_queue_as_soon_as_a_stopped_app_starts)
{
	conf.listen_len = 1;
	conf.balance = BALANCE_EVEN;
	start_server(target(STEERED, 0), PROBE_ACCEPT);
	command(EVENT_STOP, (struct core_target){0});
	exited(1, 0, 0);
	ck_assert_str_eq(table(), "held off");
	command(EVENT_START, (struct core_target){0});
	ck_assert_str_eq(table(), "0.0");
}
END_TEST

/* --- failed starts --------------------------------------------------------------------------- */

static void
answers(worker_id id, int status, unsigned seconds)
{
	for (unsigned i = 0; i < seconds && worker(id)->state == WORKER_STARTING; i++) {
		take(&(struct event){.kind = EVENT_PROBED,
		    .worker = id,
		    .probed = {.kind = PROBE_HTTP, .again = true, .status = status, .what = "?"}});
		later(SEC);
	}
}

/* _i: whether ready_timeout has its default. */
START_TEST(a_check_that_keeps_answering_500_fails_the_start)
{
	conf.listen_len = 1;
	conf.ready = READY_HTTP;
	conf.ready_timeout_unset = _i;
	configure_as(target(STEERED, 0), 0, 0);
	spawned(1);
	answers(1, 500, 9);
	answers(1, 503, 20);
	answers(1, 500, 10);
	ck_assert_int_eq(worker(1)->state, WORKER_STARTING);
	answers(1, 500, 1);
	ck_assert_int_eq(worker(1)->cause, _i ? CAUSE_READY_TIMEOUT : CAUSE_NONE);
}
END_TEST

/* _i: 0 = they keep dying, 1 = one stays alive, 2 = the server responds, 3 = ready_timeout is set */
START_TEST(children_that_keep_dying_fail_the_start)
{
	conf.listen_len = 1;
	conf.ready = READY_HTTP;
	conf.ready_timeout_unset = _i != 3;
	configure_as(target(STEERED, 0), 0, 0);
	spawned(1);
	for (pid_t child = 100; child < 107; child++) {
		cpu_sample.sampled.eldest_child = _i == 1 ? 100 : child;
		answers(1, _i == 2 ? 503 : 0, 1);
	}
	ck_assert_int_eq(worker(1)->cause, _i == 0 ? CAUSE_READY_TIMEOUT : CAUSE_NONE);
}
END_TEST

START_TEST(missed_children_are_sampled_more_often_for_a_while)
{
	conf.listen_len = 1;
	conf.ready = READY_HTTP;
	conf.ready_timeout_unset = true;
	configure_as(target(STEERED, 0), 0, 0);
	spawned(1);
	for (int i = 0; i < 2; i++) {
		cpu_sample.sampled.reaped += 100;
		later(SEC);
	}
	ck_assert_uint_le(worker(1)->life.due_us - core->now_us, 10 * MS);
	later(SEC);
	ck_assert_uint_eq(worker(1)->life.due_us - core->now_us, SEC);
	ck_assert_int_eq(worker(1)->cause, CAUSE_NONE);
}
END_TEST

START_TEST(a_restart_fails_soon_and_the_app_keeps_trying)
{
	start_reporting_job();
	command(EVENT_RESTART, target(INTERCEPTED, 1));
	exited(1, 0, SIGTERM);
	ck_assert_uint_le(fail_starts(100 * SEC), CORE_PATIENCE_MS * MS);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(strstr(find(ACTION_REPLY)->text, "exit 1"));
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
}
END_TEST

START_TEST(a_first_start_that_nobody_waits_for_keeps_trying)
{
	conf.restart_limit = 0;
	configure_as(target(INTERCEPTED, 0), 0, 1);
	ck_assert_uint_ge(fail_starts(100 * SEC), 100 * SEC);
	ck_assert(!core->first_start.is_over);
}
END_TEST

/* _i: whether restart_limit has its default. */
START_TEST(the_default_limit_spares_an_app_that_has_served)
{
	conf.restart_delay_max_ms = 1000;
	conf.restart_limit_unset = _i;
	start_reporting_job();
	exited(1, 0, SIGKILL);
	fail_starts(100 * SEC);
	ck_assert_int_eq(core->apps->slots[0]->state, _i ? SLOT_STARTING : SLOT_FAILED);
}
END_TEST

START_TEST(requests_that_kill_starting_workers_do_not_lengthen_the_delay)
{
	struct queue_sample queue = {.len = 20, .limit = 100};
	const struct event look = {.kind = EVENT_QUEUES, .app = "web", .queues = {&queue, 1}};

	conf.restart_limit_unset = true;
	start_reporting_job();
	exited(1, 0, SIGKILL);
	for (worker_id id = 2; id < 20; id++, queue.len--) {
		spawned(id);
		take(&look);
		exited(id, 1, 0);
		ck_assert_uint_le(core_next_deadline(core) - now, 250 * MS);
		to_next_deadline();
	}
}
END_TEST

START_TEST(crashes_of_a_rejected_release_do_not_count_against_the_running_one)
{
	start_reporting_job();
	for (worker_id id = 2; id < 2 + CORE_OFTEN_CRASHES; id++) {
		command(EVENT_RELOAD, target(INTERCEPTED, (int)id));
		spawned(id);
		exited(id, 1, 0);
	}
	ck_assert(!crash_log_is_often(&core->apps->crash_log, now));
}
END_TEST

/* Starts three workers of a program whose command names a UNIX socket. */
static void
start_on_unix_socket(void)
{
	struct core_target t = target(INTERCEPTED, 0);

	t.workers = 3;
	t.plan.expects_unix_bind = true;
	conf.ready = READY_NOTIFY;
	configure_as(t, 0, 0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	spawned(1);
}

START_TEST(the_others_start_when_the_first_worker_on_a_unix_socket_is_ready)
{
	start_on_unix_socket();
	later(300 * MS);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	gets_ready(1, READY_BY_NOTIFY);
	later(0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 2);
}
END_TEST

START_TEST(the_others_wait_at_most_two_seconds_for_it)
{
	start_on_unix_socket();
	later(2 * SEC - 1);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	later(1);
	ck_assert_uint_eq(count(ACTION_SPAWN), 2);
}
END_TEST

START_TEST(workers_wait_again_only_if_the_program_did_open_a_unix_socket)
{
	struct event listens = {.kind = EVENT_LISTENS};

	listens.listens.address = _i ? "unix:/run/web.sock" : "tcp:*:80";
	start_on_unix_socket();
	later(2 * SEC);
	spawned(2);
	spawned(3);
	for (listens.worker = 1; listens.worker <= 3; listens.worker++) {
		take(&listens);
		gets_ready(listens.worker, READY_BY_NOTIFY);
	}
	for (worker_id id = 1; id <= 3; id++)
		exited(id, 0, SIGKILL);
	/* The first two were replaced while another still served. */
	ck_assert_uint_eq(core->pending_spawns, _i ? 2 : 3);
}
END_TEST

START_TEST(a_worker_that_exits_0_before_it_is_ready_does_not_wait_again)
{
	start_on_unix_socket();
	later(2 * SEC);
	spawned(2);
	spawned(3);
	later(2 * SEC);
	exited(3, _i, 0);
	later(SEC);
	ck_assert_uint_eq(core->pending_spawns, _i == 0 ? 1 : 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, loading_time_is_not_silence, 0, 2);
	tcase_add_loop_test(tc, a_worker_that_exits_0_before_it_is_ready_does_not_wait_again, 0, 2);
	tcase_add_loop_test(
	    tc, the_cap_counts_cpu_time_and_only_the_first_worker_waits_for_it, 0, 2);
	tcase_add_test(tc, a_busy_job_with_a_low_priority_is_ready_by_the_clock);
	tcase_add_test(tc, a_first_start_needs_only_startsecs);
	tcase_add_test(tc, a_short_batch_restarts_at_once_and_brings_the_long_wait_back);
	tcase_add_test(tc, waiting_for_a_cpu_does_not_count_toward_ready_timeout);
	tcase_add_test(tc, a_report_is_still_required_after_a_failed_reload_and_a_crash);
	tcase_add_loop_test(
	    tc, a_listening_server_owes_its_report_while_another_worker_is_ready, 0, 2);
	tcase_add_loop_test(tc, restart_and_a_changed_command_erase_the_evidence, 0, 2);
	tcase_add_test(tc, a_report_needs_an_accepted_connection_once_a_worker_has_accepted_one);
	tcase_add_test(tc, a_reload_waits_for_a_port_that_the_program_opens_alone);
	tcase_add_loop_test(tc, only_a_reload_by_watch_gives_way_to_the_next_one, 0, 2);
	tcase_add_test(tc, such_a_port_that_is_gone_delays_only_one_reload);
	tcase_add_loop_test(tc, a_side_port_does_not_make_a_worker_ready, 0, 3);
	tcase_add_test(tc, only_the_first_worker_waits_for_a_port_that_is_gone);
	tcase_add_loop_test(tc, clients_wait_for_the_check_after_a_crash, 0, 2);
	tcase_add_loop_test(tc, clients_queue_while_the_old_worker_ends, 0, 2);
	tcase_add_loop_test(tc, clients_queue_for_a_check_only_if_they_can_be_moved, 0, 2);
	tcase_add_test(tc, clients_do_not_queue_at_a_slot_that_a_restart_removes);
	tcase_add_test(tc, clients_queue_as_soon_as_a_stopped_app_starts);
	tcase_add_loop_test(tc, a_check_that_keeps_answering_500_fails_the_start, 0, 2);
	tcase_add_loop_test(tc, children_that_keep_dying_fail_the_start, 0, 4);
	tcase_add_test(tc, missed_children_are_sampled_more_often_for_a_while);
	tcase_add_test(tc, a_restart_fails_soon_and_the_app_keeps_trying);
	tcase_add_test(tc, a_first_start_that_nobody_waits_for_keeps_trying);
	tcase_add_loop_test(tc, the_default_limit_spares_an_app_that_has_served, 0, 2);
	tcase_add_test(tc, requests_that_kill_starting_workers_do_not_lengthen_the_delay);
	tcase_add_test(tc, crashes_of_a_rejected_release_do_not_count_against_the_running_one);
	tcase_add_test(tc, the_others_start_when_the_first_worker_on_a_unix_socket_is_ready);
	tcase_add_test(tc, the_others_wait_at_most_two_seconds_for_it);
	tcase_add_loop_test(
	    tc, workers_wait_again_only_if_the_program_did_open_a_unix_socket, 0, 2);
}

int
main(void)
{
	return run_suite("core gate", setup, teardown, add_tests);
}
