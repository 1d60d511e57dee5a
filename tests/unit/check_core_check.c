/*
 * HTTP checks: the last step of the gate, and periodic checks on a shared socket.
 */
#include "core_support.h"

#include "broodd/core/deploy/gatecheck.h"
#include "broodd/core/life/health.h"

enum { OLD = 1, NEW = 2 };

static const struct worker *
worker(worker_id id)
{
	return core_find_worker(core, id);
}

static void
setup(void)
{
	core_support_setup();
	conf.ready_timeout_ms = 60000;
	conf.ready_timeout_unset = true;
	conf.handover = HANDOVER_BESIDE;
	conf.probe_path = (char *)"/up";
	conf.probe_interval_ms = 10000;
	conf.probe_timeout_ms = 5000;
	conf.probe_failures = 3;
}

static void
listens(worker_id id, const char *address)
{
	take(&(struct event){.kind = EVENT_LISTENS, .worker = id, .listens.address = address});
	gets_ready(id, READY_BY_LISTENING);
}

static void
report(worker_id id, enum probe_kind kind, int status)
{
	bool ok = status >= 200 && status < 400;

	take(&(struct event){.kind = EVENT_PROBED,
	    .worker = id,
	    .probed = {.kind = kind,
	        .ok = ok,
	        .again = !ok && kind == PROBE_HTTP,
	        .has_timed_out = status == 0,
	        .status = status,
	        .what = "a response"}});
}

static struct core_target
target(unsigned flags, unsigned workers)
{
	struct socket_plan plan = plan_for(NODE | flags);

	plan.lacks_steering = !plan.addressable;
	return (struct core_target){.workers = workers, .plan = plan, .same_ports = true};
}

/* Starts OLD, and a rollout whose worker NEW is listening. */
static void
roll_out(unsigned flags, const char *address)
{
	configure_as(target(flags, 1), 0, 1);
	spawned(OLD);
	listens(OLD, address);
	if (conf.ready == READY_HTTP)
		report(OLD, PROBE_HTTP, 200);
	ck_assert_int_eq(worker(OLD)->state, WORKER_READY);
	configure_as(target(flags, 1), 1, 2);
	spawned(NEW);
	listens(NEW, address);
	ck_assert_int_eq(worker(NEW)->state, WORKER_STARTING);
	ck_assert_int_eq(worker(NEW)->probe_kind, PROBE_HTTP);
}

/* NEW responds once a second, and OLD when it is asked. Returns the seconds until the gate has decided. */
static unsigned
keep_responding(int status, int old_status)
{
	unsigned seconds = 0;

	for (;; seconds++) {
		ck_assert_uint_lt(seconds, 200);
		report(NEW, PROBE_HTTP, status);
		if (worker(NEW)->probe_kind == PROBE_COMPARE)
			report(NEW, PROBE_COMPARE, old_status);
		if (worker(NEW)->state != WORKER_STARTING)
			return seconds;
		later(SEC);
		if (worker(NEW)->probe_kind == PROBE_COMPARE)
			report(NEW, PROBE_COMPARE, old_status);
		if (worker(NEW)->state != WORKER_STARTING)
			return seconds + 1;
	}
}

static void
assert_verdict(bool is_refused)
{
	ck_assert_int_eq(worker(NEW)->state == WORKER_READY, !is_refused);
	ck_assert_int_eq(worker(OLD)->state == WORKER_READY, is_refused);
}

/* Status 0 is no response. */
static const struct {
	int status, old_status;
	unsigned seconds;
	bool is_refused, warns;
} verdicts[] = {
    {200, 200, 0, false, false},
    {302, 200, 0, false, true},
    {500, 200, 30, true, false},
    {404, 200, 60, true, false},
    {0, 200, 60, true, false},
    {500, 429, 30, true, false},
    {500, 500, 0, false, true},
    {500, 0, 30, false, true},
    {0, 0, 0, false, true},
    {429, 200, 0, false, true},
    {502, 200, 0, false, false},
    {503, 200, 0, false, false},
    {504, 200, 0, false, false},
    {503, 503, 0, false, true},
};

START_TEST(a_probe_refuses_only_what_the_old_worker_passes)
{
	roll_out(STEERED, "tcp:*:80");
	ck_assert_uint_eq(
	    keep_responding(verdicts[_i].status, verdicts[_i].old_status), verdicts[_i].seconds);
	ck_assert_int_eq(has_note(NOTE_CHECK_DOUBTFUL), verdicts[_i].warns);
	assert_verdict(verdicts[_i].is_refused);
	ck_assert_int_eq(worker(OLD)->app->rollout.trouble.sign == TROUBLE_PROBE,
	    verdicts[_i].status > 500 && !verdicts[_i].warns);
}
END_TEST

START_TEST(a_rate_limit_does_not_prove_the_path)
{
	bool has_passed = _i;

	roll_out(STEERED, "tcp:*:80");
	later(10 * SEC);
	report(OLD, PROBE_HEALTH, has_passed ? 200 : 404);
	keep_responding(404, 429);
	assert_verdict(has_passed);
}
END_TEST

START_TEST(a_short_ready_timeout_does_not_hasten_the_refusal)
{
	conf.ready_timeout_ms = 2000;
	conf.ready_timeout_unset = false;
	roll_out(STEERED, "tcp:*:80");
	ck_assert_uint_eq(keep_responding(500, 200), 30);
	assert_verdict(true);
	ck_assert_ptr_nonnull(strstr(worker(NEW)->reason, "ready = listening"));
}
END_TEST

/* Workers 1 and 2 are old. Worker 3 passes or is excused, and then worker 4 is refused. */
START_TEST(a_refused_worker_is_retried_only_if_another_has_passed)
{
	bool has_passed = _i;

	conf.rollout = ROLLOUT_AUTO;
	configure_as(target(STEERED, 2), 0, 1);
	for (worker_id id = 1; id <= 4; id++) {
		if (id == 3)
			configure_as(target(STEERED, 2), 1, 2);
		spawned(id);
		listens(id, "tcp:*:80");
		if (id == 3)
			report(id, PROBE_HTTP, has_passed ? 200 : 429);
	}
	for (unsigned seconds = 0; worker(4)->state == WORKER_STARTING; seconds++) {
		enum probe_kind kind = worker(4)->probe_kind;

		ck_assert_uint_lt(seconds, 200);
		report(4, kind, kind == PROBE_COMPARE ? 200 : 500);
		later(SEC);
	}
	ck_assert_int_eq(worker(2)->state, WORKER_READY);
	ck_assert_int_eq(worker(2)->app->rollout.state == ROLLOUT_FORWARD, has_passed);
}
END_TEST

START_TEST(a_busy_old_worker_is_judged_by_its_own_periodic_check)
{
	roll_out(STEERED, _i ? "unix:/web.sock" : "tcp:*:80");
	later(10 * SEC);
	report(OLD, PROBE_HEALTH, 200);
	ck_assert_uint_eq(keep_responding(500, 0), 30);
	assert_verdict(_i == 0);
}
END_TEST

START_TEST(the_old_worker_is_asked_again)
{
	int first = _i ? 200 : 0, then = _i ? 500 : 200;

	roll_out(STEERED, "tcp:*:80");
	report(NEW, PROBE_HTTP, 500);
	report(NEW, PROBE_COMPARE, first);
	ck_assert_uint_eq(keep_responding(500, then), _i ? 5 : 30);
	assert_verdict(then == 200);
}
END_TEST

START_TEST(a_failure_from_before_a_slow_comparison_refuses_nobody)
{
	conf.probe_interval_ms = 1000;
	conf.probe_timeout_ms = 90000;
	roll_out(STEERED, "tcp:*:80");
	report(NEW, PROBE_HTTP, 500);
	for (int i = 0; i < 15; i++)
		later(SEC);
	report(NEW, PROBE_COMPARE, 200);
	report(NEW, PROBE_HTTP, 200);
	assert_verdict(false);
}
END_TEST

START_TEST(a_worker_that_no_check_reaches_draws_a_warning)
{
	roll_out(0, "tcp:*:80");
	take(&(struct event){.kind = EVENT_PROBED,
	    .worker = NEW,
	    .probed = {.kind = PROBE_HTTP, .unknown = true, .what = "no check reached it"}});
	ck_assert(has_note(NOTE_CHECK_DOUBTFUL));
	assert_verdict(false);
}
END_TEST

START_TEST(a_lenient_readiness_check_refuses_what_a_probe_would)
{
	bool is_outage = _i;

	conf.ready = READY_HTTP;
	conf.ready_path = conf.probe_path;
	conf.ready_assumed = true;
	conf.ready_timeout_ms = 3000;
	roll_out(STEERED, "tcp:*:80");
	ck_assert_uint_eq(keep_responding(500, is_outage ? 500 : 200), is_outage ? 3 : 60);
	assert_verdict(!is_outage);
}
END_TEST

/* ready_assumed lets the worker in, as 0.9.1 did on some sockets. */
START_TEST(a_check_is_unproven_until_a_serving_worker_has_passed_it)
{
	enum { NEVER, AT_THE_GATE, PERIODICALLY, ANOTHER_PAGE } passes = _i;

	conf.ready = READY_HTTP;
	conf.ready_path = passes == ANOTHER_PAGE ? (char *)"/ready" : conf.probe_path;
	conf.ready_assumed = true;
	conf.ready_timeout_ms = 3000;
	configure_as(target(STEERED, 1), 0, 1);
	spawned(OLD);
	listens(OLD, "tcp:*:80");
	report(OLD, PROBE_HTTP, 404);
	if (passes == AT_THE_GATE)
		report(OLD, PROBE_HTTP, 200);
	while (worker(OLD)->state == WORKER_STARTING)
		later(SEC);
	ck_assert_int_eq(worker(OLD)->state, WORKER_READY);
	if (passes == PERIODICALLY || passes == ANOTHER_PAGE)
		worker_record_pass(core_find_worker(core, OLD));
	ck_assert_ptr_null(gatecheck_find_unproven(core->apps));
	conf.ready_assumed = false;
	ck_assert_ptr_eq(gatecheck_find_unproven(core->apps),
	    passes == NEVER || passes == ANOTHER_PAGE ? worker(OLD) : NULL);
}
END_TEST

START_TEST(a_node_app_on_the_unix_socket_of_listen_must_pass_its_check)
{
	struct core_target t = target(0, 1);

	conf.ready = READY_HTTP;
	conf.ready_path = conf.probe_path;
	conf.listen_len = 1;
	t.plan.lacks_steering = false;
	t.plan.has_unix_socket = true;
	configure_as(t, 0, 1);
	spawned(OLD);
	listens(OLD, ADDRESS_UNIX);
	report(OLD, PROBE_HTTP, 404);
	for (int i = 0; i < 70 && worker(OLD)->state == WORKER_STARTING; i++)
		later(SEC);
	ck_assert_int_eq(worker(OLD)->cause, CAUSE_READY_TIMEOUT);
}
END_TEST

START_TEST(a_second_address_draws_one_warning)
{
	configure_as(target(STEERED, 1), 0, 1);
	spawned(OLD);
	listens(OLD, "tcp:*:9464");
	ck_assert(!has_note(NOTE_CHECK_DOUBTFUL));
	take(&(struct event){.kind = EVENT_LISTENS, .worker = OLD, .listens.address = "tcp:*:80"});
	ck_assert(has_note(NOTE_CHECK_DOUBTFUL));
	take(&(struct event){.kind = EVENT_LISTENS, .worker = OLD, .listens.address = "tcp:*:81"});
	ck_assert(!has_note(NOTE_CHECK_DOUBTFUL));
}
END_TEST

/* Bit 0: the old worker fails too. Bit 1: brood had to guess the UNIX socket. */
START_TEST(a_readiness_check_is_strict_on_every_shared_socket)
{
	bool is_outage = _i & 1, is_unix = _i & 2;

	conf.ready = READY_HTTP;
	conf.ready_path = conf.probe_path;
	roll_out(0, is_unix ? "unix:/web.sock" : "tcp:0.0.0.0:80");
	if (!is_unix)
		listens(NEW, "tcp:[::]:80");
	(void)keep_responding(503, is_outage ? 503 : 200);
	assert_verdict(true);
}
END_TEST

START_TEST(an_unknown_result_of_the_old_worker_excuses_nobody)
{
	roll_out(STEERED, "tcp:*:80");
	report(NEW, PROBE_HTTP, 500);
	take(&(struct event){.kind = EVENT_PROBED,
	    .worker = NEW,
	    .probed = {.kind = PROBE_COMPARE, .unknown = true, .what = "out of memory"}});
	(void)keep_responding(500, 200);
	assert_verdict(true);
}
END_TEST

/* --- periodic checks ------------------------------------------------------------------------- */

static const struct {
	int neighbor_status, status;
	bool counts;
	unsigned next_s;
} first_results[] = {
    {500, 500, true, 10},
    {404, 404, false, 10},
    {200, 404, true, 10},
    {200, 429, false, 10},
    {400, 400, false, 90},
    {200, 400, true, 10},
};

START_TEST(a_rejected_check_counts_only_if_the_release_has_passed_it)
{
	configure_as(target(STEERED, 2), 0, 1);
	for (worker_id id = 1; id <= 2; id++) {
		spawned(id);
		listens(id, "tcp:*:80");
	}
	later(10 * SEC);
	report(1, PROBE_HEALTH, first_results[_i].neighbor_status);
	report(2, PROBE_HEALTH, first_results[_i].status);
	ck_assert_uint_eq(worker(2)->serving.probe_failures, first_results[_i].counts);
	ck_assert_int_eq(worker(2)->serving.skip_reason[0] == '\0', first_results[_i].counts);
	ck_assert_uint_eq(worker(2)->probe.due_us, now + first_results[_i].next_s * SEC);
	ck_assert(!worker(2)->serving.was_skipped); /* that would move the check to a UNIX socket */
}
END_TEST

START_TEST(a_pass_in_an_earlier_release_proves_the_same_path)
{
	roll_out(STEERED, "tcp:*:80");
	later(10 * SEC);
	report(OLD, PROBE_HEALTH, 200);
	conf.probe_path = (char *)(_i ? "/up" : "/other");
	(void)keep_responding(404, 500);
	later(10 * SEC);
	report(NEW, PROBE_HEALTH, 404);
	ck_assert_uint_eq(worker(NEW)->serving.probe_failures, (unsigned)_i);
}
END_TEST

START_TEST(after_a_boot_a_rejected_check_replaces_five_workers)
{
	conf.probe_failures = 1;
	core_set_exit_when(core, EXIT_WHEN_NEVER);
	core_set_boot(core, BOOT_UNMANAGED);
	configure_as(target(STEERED, 1), 0, 1);
	for (worker_id id = 1; id <= 6; id++) {
		spawned(id);
		listens(id, "tcp:*:80");
		later(10 * SEC);
		report(id, PROBE_HEALTH, 404);
		ck_assert_int_eq(worker(id)->replace_cause == CAUSE_PROBE, id <= 5);
		later(SEC);
	}
}
END_TEST

START_TEST(a_worker_is_checked_while_its_replacement_for_a_limit_starts)
{
	conf.max_lifetime_ms = 5000;
	configure_as(target(STEERED, 1), 0, 1);
	spawned(OLD);
	listens(OLD, "tcp:*:80");
	for (int i = 0; i < 10; i++)
		later(SEC);
	ck_assert_int_eq(worker(OLD)->replace_cause, CAUSE_LIMIT);
	ck_assert(worker(OLD)->serving.is_checking);
}
END_TEST

/* --- periodic checks on a shared socket ------------------------------------------------------ */

static void
start_two(void)
{
	configure_as(target(0, 2), 0, 1);
	for (worker_id id = 1; id <= 2; id++) {
		spawned(id);
		listens(id, "tcp:*:80");
	}
}

/* The checks of both workers are due, and the second worker accepts them. */
static void
second_accepts_both(int status)
{
	later(10 * SEC);
	for (worker_id id = 1; id <= 2; id++) {
		ck_assert(worker(id)->serving.is_checking);
		take(&(struct event){.kind = EVENT_PROBED,
		    .worker = id,
		    .probed = {.kind = PROBE_HEALTH,
		        .ok = status == 200,
		        .has_timed_out = status == 0,
		        .status = status,
		        .is_shared = true,
		        .acceptor = 2,
		        .what = "a response"}});
	}
}

START_TEST(a_check_counts_for_its_acceptor_once_per_interval)
{
	start_two();
	second_accepts_both(200);
	for (unsigned failures = 1; failures <= 3; failures++) {
		ck_assert_int_eq(worker(2)->replace_cause, CAUSE_NONE);
		second_accepts_both(500);
		ck_assert_uint_eq(worker(2)->serving.probe_failures, failures);
	}
	ck_assert_int_eq(worker(2)->replace_cause, CAUSE_PROBE);
	ck_assert_uint_eq(worker(1)->serving.probe_failures, 0);
}
END_TEST

START_TEST(a_server_that_never_spoke_http_is_rarely_checked)
{
	start_two();
	later(10 * SEC);
	take(&(struct event){.kind = EVENT_PROBED,
	    .worker = 1,
	    .probed = {.kind = PROBE_HEALTH,
	        .is_shared = true,
	        .is_not_http = true,
	        .acceptor = 1,
	        .what = "closed"}});
	ck_assert_uint_eq(worker(1)->probe.due_us, now + 300 * SEC);
}
END_TEST

START_TEST(a_check_that_nobody_accepts_ends_the_last_pass)
{
	start_two();
	second_accepts_both(200);
	later(10 * SEC);
	take(&(struct event){.kind = EVENT_PROBED,
	    .worker = 2,
	    .probed = {.kind = PROBE_HEALTH, .unknown = true, .is_shared = true, .what = "none"}});
	ck_assert(!worker(2)->serving.has_passed);
	ck_assert_uint_eq(worker(2)->serving.probe_failures, 0);
}
END_TEST

START_TEST(a_timeout_is_only_shown)
{
	start_two();
	second_accepts_both(200);
	for (int i = 0; i < 5; i++)
		second_accepts_both(0);
	ck_assert_uint_eq(worker(2)->serving.probe_failures, 0);
	ck_assert_ptr_nonnull(strstr(worker(2)->serving.skip_reason, "did not respond in time"));
}
END_TEST

START_TEST(failures_are_only_shown_until_a_check_has_passed)
{
	start_two();
	for (int i = 0; i < 5; i++)
		second_accepts_both(500);
	ck_assert_uint_eq(worker(2)->serving.probe_failures, 0);
	ck_assert_ptr_nonnull(strstr(worker(2)->serving.skip_reason, "never passed"));
	second_accepts_both(200);
	ck_assert_str_eq(worker(2)->serving.skip_reason, "");
}
END_TEST

START_TEST(a_failing_check_is_shown_until_one_passes)
{
	start_two();
	second_accepts_both(500);
	ck_assert(!health_is_failing(worker(1)->slot));
	second_accepts_both(500);
	ck_assert(health_is_failing(worker(1)->slot));
	second_accepts_both(200);
	ck_assert(!health_is_failing(worker(1)->slot) && !health_is_failing(worker(2)->slot));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, a_probe_refuses_only_what_the_old_worker_passes, 0,
	    sizeof(verdicts) / sizeof(*verdicts));
	tcase_add_loop_test(tc, a_rate_limit_does_not_prove_the_path, 0, 2);
	tcase_add_test(tc, a_short_ready_timeout_does_not_hasten_the_refusal);
	tcase_add_loop_test(tc, a_refused_worker_is_retried_only_if_another_has_passed, 0, 2);
	tcase_add_loop_test(tc, a_busy_old_worker_is_judged_by_its_own_periodic_check, 0, 2);
	tcase_add_loop_test(tc, the_old_worker_is_asked_again, 0, 2);
	tcase_add_test(tc, a_failure_from_before_a_slow_comparison_refuses_nobody);
	tcase_add_test(tc, a_worker_that_no_check_reaches_draws_a_warning);
	tcase_add_loop_test(tc, a_lenient_readiness_check_refuses_what_a_probe_would, 0, 2);
	tcase_add_loop_test(tc, a_check_is_unproven_until_a_serving_worker_has_passed_it, 0, 4);
	tcase_add_test(tc, a_node_app_on_the_unix_socket_of_listen_must_pass_its_check);
	tcase_add_test(tc, a_second_address_draws_one_warning);
	tcase_add_test(tc, a_check_counts_for_its_acceptor_once_per_interval);
	tcase_add_test(tc, a_server_that_never_spoke_http_is_rarely_checked);
	tcase_add_test(tc, a_check_that_nobody_accepts_ends_the_last_pass);
	tcase_add_test(tc, a_timeout_is_only_shown);
	tcase_add_loop_test(tc, a_pass_in_an_earlier_release_proves_the_same_path, 0, 2);
	tcase_add_test(tc, after_a_boot_a_rejected_check_replaces_five_workers);
	tcase_add_test(tc, a_worker_is_checked_while_its_replacement_for_a_limit_starts);
	tcase_add_test(tc, a_failing_check_is_shown_until_one_passes);
	tcase_add_test(tc, an_unknown_result_of_the_old_worker_excuses_nobody);
	tcase_add_loop_test(tc, a_readiness_check_is_strict_on_every_shared_socket, 0, 4);
	tcase_add_loop_test(tc, a_rejected_check_counts_only_if_the_release_has_passed_it, 0,
	    sizeof(first_results) / sizeof(*first_results));
	tcase_add_test(tc, failures_are_only_shown_until_a_check_has_passed);
}

int
main(void)
{
	return run_suite("core check", setup, teardown, add_tests);
}
