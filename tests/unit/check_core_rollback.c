/*
 * check_core_rollback: rollouts that have to prove themselves, the way back, and a number of workers that
 * follows the load.
 */
#include <limits.h>

#include "broodd/core/deploy/proof.h"
#include "core_support.h"

static struct core_target target;

static void
setup(void)
{
	core_support_setup();
	target = (struct core_target){.workers = 2, .same_ports = true};
}

static void
operate(enum event_kind kind, request_id request)
{
	struct event ev = {.kind = kind, .app = "web", .request = request};

	take(&ev);
}

static void
gets_up(worker_id w)
{
	spawned(w);
	gets_ready(w, READY_BY_CHANNEL);
}

/* Two workers of generation 1 serve: 1 and 2. */
static void
app_serves(void)
{
	configure_as(target, 0, 0);
	spawned(1);
	spawned(2);
	gets_ready(1, READY_BY_CHANNEL);
	gets_ready(2, READY_BY_CHANNEL);
}

static void
is_intact(bool intact)
{
	struct event ev = {.kind = EVENT_VERIFIED, .app = "web"};

	ev.verified.intact = intact;
	ev.verified.what = "app.js";
	take(&ev);
}

START_TEST(end_of_a_rollout_names_the_new_generation)
{
	const struct action *done = NULL;

	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	for (size_t i = 0; i < actions.len; i++)
		if (actions.items[i].kind == ACTION_NOTE &&
		    actions.items[i].note.kind == NOTE_ROLLOUT_DONE)
			done = &actions.items[i];
	ck_assert_ptr_nonnull(done);
	ck_assert_uint_eq(done->generation, 2);
}
END_TEST

START_TEST(rollout_lasts_until_the_probation_is_over)
{
	conf.probation_ms = 5000;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	ck_assert(has_note(NOTE_ROLLOUT_HELD));
	ck_assert_ptr_null(find(ACTION_REPLY));
	later(5 * SEC);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(death_on_probation_brings_the_old_generation_back)
{
	conf.probation_ms = 5000;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	exited(1, 0, 0);
	exited(2, 0, 0);
	exited(4, 0, SIGSEGV);
	ck_assert_ptr_nonnull(find(ACTION_VERIFY));
	is_intact(true);
	ck_assert_int_eq(core->apps->rollout.state, ROLLOUT_BACK);
}
END_TEST

/* Returns the cookie of the launch that says where the output goes, or -1 if this step says nothing. */
static int
output_of(void)
{
	const struct action *a = find(ACTION_OUTPUT);

	return a ? (int)((int *)a->launch - cookies) : -1;
}

START_TEST(output_returns_with_a_failed_rollout)
{
	conf.restart_limit = 1;
	app_serves();
	ck_assert_int_eq(output_of(), -1);
	configure_as(target, 1, 7);
	ck_assert_int_eq(output_of(), -1); /* the master has done that */
	spawned(3);
	exited(3, 1, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
	ck_assert_int_eq(output_of(), 0);
}
END_TEST

START_TEST(rollback_neither_waits_for_memory_nor_risks_its_workers)
{
	conf.oom_score_adj = INT_MIN;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	exited(1, 0, 0);
	exited(2, 0, 0);
	weight.weighed.pss_bytes = 100;
	operate(EVENT_ROLLBACK, 8);
	is_intact(true);
	ck_assert(has_note(NOTE_ROLLOUT_WAITING)); /* the warning */
	spawned(5);
	ck_assert_ptr_null(find(ACTION_OOM_SCORE));
	gets_ready(5, READY_BY_CHANNEL);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(output_returns_with_an_operators_rollback)
{
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	exited(1, 0, 0);
	exited(2, 0, 0);
	operate(EVENT_ROLLBACK, 8);
	ck_assert_int_eq(output_of(), -1); /* the files may have changed */
	is_intact(true);
	ck_assert_int_eq(output_of(), 0);
	/* A reload that waits comes later, and is what counts in the end. */
	configure_as(target, 2, 9);
	ck_assert_int_eq(output_of(), -1);
}
END_TEST

START_TEST(next_operation_ends_the_probation)
{
	conf.probation_ms = 5000;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	configure_as(target, 2, 8);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

/* One of two workers is new, and has to serve for 3 s. */
static void
begin_canary(void)
{
	app_serves();
	target.canary = 1;
	target.hold_ms = 3000;
	configure_as(target, 1, 7);
	gets_up(3);
}

START_TEST(canary_goes_first_and_the_others_follow)
{
	begin_canary();
	ck_assert(has_note(NOTE_ROLLOUT_HELD));
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	later(3 * SEC);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	gets_up(4);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

/* The new slots start when the first one has proved itself, which needs the place of its old worker. */
START_TEST(canary_does_not_wait_for_slots_that_come_after_it)
{
	conf.max_surge = 0;
	conf.max_unavailable = 1;
	app_serves();
	target.workers = 4;
	target.canary = 1;
	configure_as(target, 1, 7);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
	gets_up(3);
	exited(1, 0, 0);
	gets_up(4);
	gets_up(5);
	gets_up(6);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(way_back_ends_though_a_slot_gives_up)
{
	conf.max_surge = 0;
	conf.max_unavailable = 1;
	conf.probation_ms = 5000;
	conf.no_restart_codes[42] = 1;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	gets_up(4);
	ck_assert_int_eq(core->apps->rollout.hold, HOLD_RUNS);
	exited(4, 1, 0); /* slot 1 starts its old program again, and that gives up */
	gets_up(5);
	exited(5, 42, 0);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_FAILED);
	is_intact(true);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_int_eq(core->apps->rollout.state, ROLLOUT_NONE);
	ck_assert_uint_eq(app_count_ready(core->apps), 1);
}
END_TEST

/* Else all slots would move to a program that crashes soon after it is ready, and the rollout would never end. */
START_TEST(rollout_fails_if_a_new_worker_dies_within_min_uptime)
{
	conf.min_uptime_ms = 1000;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3);
	now += 100 * MS;
	exited(3, 1, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_str_eq(find(ACTION_REPLY)->text,
	    "web.0: exit 1, 100ms after it was ready (min_uptime); the "
	    "previous version is still running");
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 1);
}
END_TEST

START_TEST(rollout_fails_if_a_new_worker_dies_again_and_again)
{
	conf.crash_burst = 2;
	app_serves();
	configure_as(target, 1, 7);
	gets_up(3); /* worker 4 is the next slot's */
	exited(3, 1, 0);
	gets_up(5);
	exited(5, 1, 0);
	gets_up(6);
	ck_assert_int_eq(core->apps->rollout.state, ROLLOUT_FORWARD);
	exited(6, 1, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
}
END_TEST

START_TEST(canary_that_dies_is_replaced_by_the_old_generation)
{
	begin_canary();
	exited(3, 1, 0);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 1);
}
END_TEST

/* Replaces both workers. */
static void
roll_out(void)
{
	configure_as(target, 1, 0);
	gets_up(3);
	gets_up(4);
	exited(1, 0, 0);
	exited(2, 0, 0);
}

START_TEST(rollback_rolls_out_the_generation_before)
{
	app_serves();
	roll_out();
	operate(EVENT_ROLLBACK, 9);
	ck_assert_ptr_eq(find(ACTION_VERIFY)->launch, &cookies[0]);
	is_intact(true);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 1);
	gets_up(5);
	gets_up(6);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 9);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(core->apps->generation->number, 1);
}
END_TEST

static void
roll_back_with(enum env_files choice, const char *app)
{
	take(&(struct event){
	    .kind = EVENT_ROLLBACK, .app = app, .request = 9, .rollback.env_files = choice});
}

/* Generation 1 has other code than 2 and 3, which differ only in their environment files. */
static void
deploy_and_rotate(void)
{
	static const struct release_id releases[] = {
	    {.number = 10, .sources = 1, .code = 1, .place = 1},
	    {.number = 20, .sources = 2, .code = 2, .place = 2},
	    {.number = 21, .sources = 2, .code = 2, .place = 2},
	};

	target.conf = &conf;
	target.workers = 1;
	target.intent = INTENT_DEPLOY_ALL;
	for (unsigned i = 0; i < 3; i++) {
		target.release = releases[i];
		target.launch = &cookies[i];
		take(&(struct event){.kind = EVENT_CONFIGURE,
		    .request = i + 1,
		    .configure = {.targets = &target, .len = 1}});
		gets_up(i + 1);
		if (i > 0)
			exited(i, 0, 0);
	}
}

START_TEST(rollback_after_a_rotation_needs_a_choice)
{
	deploy_and_rotate();
	roll_back_with(ENV_FILES_UNSAID, _i ? "web" : NULL);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_ptr_nonnull(strstr(find(ACTION_REPLY)->text, "--env-files"));
	ck_assert_ptr_null(find(ACTION_SPAWN));
}
END_TEST

START_TEST(undoing_a_rotation_keeps_the_previous_code)
{
	deploy_and_rotate();
	roll_back_with(ENV_FILES_OLD, NULL);
	gets_up(4);
	ck_assert_uint_eq(core->apps->served->release.number, 20);
	ck_assert_uint_eq(core->apps->previous->release.number, 10);
}
END_TEST

START_TEST(rollback_starts_the_renewed_release)
{
	struct event renewed = {.kind = EVENT_RENEWED, .app = "web"};

	deploy_and_rotate();
	roll_back_with(ENV_FILES_CURRENT, "web");
	ck_assert(find(ACTION_VERIFY)->verify.renews);
	renewed.target = (struct core_target){.conf = &conf,
	    .launch = &cookies[3],
	    .workers = 1,
	    .release = {.number = 11, .sources = 1, .code = 1, .place = 1}};
	take(&renewed);
	is_intact(true);
	ck_assert_ptr_eq(find(ACTION_SPAWN)->launch, &cookies[3]);
	gets_up(4);
	ck_assert_uint_eq(core->apps->served->release.number, 11);
	ck_assert_uint_eq(core->apps->previous->release.number, 21);
	ck_assert_ptr_null(core->apps->unedited);
}
END_TEST

START_TEST(rollback_has_no_probation)
{
	conf.probation_ms = 5000;
	app_serves();
	roll_out();
	later(5 * SEC);
	operate(EVENT_ROLLBACK, 9);
	is_intact(true);
	gets_up(5);
	ck_assert(!proof_is_pending(core->apps, core->apps->rollout.to));
	gets_up(6);
	ck_assert_ptr_nonnull(find(ACTION_REPLY));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	exited(6, 0, SIGSEGV);
	ck_assert_ptr_null(find(ACTION_VERIFY));
	ck_assert_uint_eq(core->apps->generation->number, 1);
}
END_TEST

START_TEST(rollback_needs_the_old_files)
{
	operate(EVENT_ROLLBACK, 1); /* of an app that is not there */
	app_serves();
	operate(EVENT_ROLLBACK, 8);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	roll_out();
	operate(EVENT_ROLLBACK, 9);
	is_intact(false);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_str_eq(
	    find(ACTION_REPLY)->text, "cannot roll back: app.js was modified in place");
}
END_TEST

START_TEST(rollback_takes_a_rollout_back_that_is_under_way)
{
	app_serves();
	configure_as(target, 1, 7);
	spawned(3);
	operate(EVENT_ROLLBACK, 9);
	ck_assert_uint_eq(count(ACTION_REPLY), 2);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED); /* the reload */
	ck_assert_uint_eq(app_count_ready(core->apps), 2);
	ck_assert_uint_eq(core->apps->generation->number, 1);
}
END_TEST

/* CORE_LOAD_MS pass in which each worker was busy for so much of the time. */
static void
period(unsigned percent)
{
	struct event ev = {.kind = EVENT_LOAD, .app = "web"};

	later(CORE_LOAD_MS * MS);
	ck_assert_ptr_nonnull(find(ACTION_LOAD));
	ev.load.busy_us = CORE_LOAD_MS * MS * app_count_ready(core->apps) * percent / 100;
	take(&ev);
}

static void
scale_as_asked(void)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web"};

	ev.scale.workers = find(ACTION_SCALE)->scale.workers;
	ev.scale.reason = "busy";
	take(&ev);
}

START_TEST(number_of_workers_follows_the_load)
{
	target.most_workers = 3;
	app_serves();
	period(50);
	period(90);
	ck_assert_ptr_null(find(ACTION_SCALE));
	period(90);
	ck_assert_uint_eq(find(ACTION_SCALE)->scale.workers, 3);
	scale_as_asked();
	gets_up(3);
	for (int i = 0; i < 4; i++)
		period(100);
	ck_assert_ptr_null(find(ACTION_SCALE)); /* there are no more */
	for (int i = 0; i < 12; i++)
		period(10);
	ck_assert_uint_eq(find(ACTION_SCALE)->scale.workers, 2);
}
END_TEST

static void
scale_as_an_operator(unsigned workers)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .scale = {.workers = workers}};

	take(&ev);
}

START_TEST(operators_number_of_workers_stays_for_a_minute_of_calm)
{
	target.most_workers = 4;
	app_serves();
	for (int i = 0; i < 20; i++)
		period(10); /* there are no fewer */
	scale_as_an_operator(4);
	gets_up(3);
	gets_up(4);
	for (int i = 0; i < 11; i++) {
		period(10);
		ck_assert_ptr_null(find(ACTION_SCALE));
	}
	period(10);
	ck_assert_uint_eq(find(ACTION_SCALE)->scale.workers, 3);
}
END_TEST

/* Both wait for a reload, and become one operation. */
START_TEST(number_of_an_operator_wins_over_one_by_the_load)
{
	struct event by_load = {.kind = EVENT_SCALE, .app = "web"};

	by_load.scale.workers = 3;
	by_load.scale.reason = "busy";
	target.most_workers = 4;
	app_serves();
	configure_as(target, 1, 0);
	if (_i == 0)
		take(&by_load);
	scale_as_an_operator(4);
	if (_i == 1)
		take(&by_load);
	ck_assert_ptr_nonnull(core->apps->ops->next);
	ck_assert_uint_eq(core->apps->ops->next->workers, 4);
	ck_assert(!core->apps->ops->next->automatic);
	ck_assert_str_eq(core->apps->ops->next->reason, "");
}
END_TEST

START_TEST(calm_before_a_stop_is_forgotten)
{
	target.most_workers = 4;
	app_serves();
	scale_as_an_operator(3);
	gets_up(3);
	for (int i = 0; i < 11; i++)
		period(10);
	operate(EVENT_STOP, 0);
	for (worker_id w = 1; w <= 3; w++)
		exited(w, 0, 0);
	operate(EVENT_START, 0);
	for (worker_id w = 4; w <= 6; w++)
		gets_up(w);
	period(10);
	ck_assert_ptr_null(find(ACTION_SCALE));
}
END_TEST

START_TEST(no_range_means_no_look)
{
	app_serves();
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
}
END_TEST

START_TEST(restart_at_another_address_closes_the_way_back)
{
	struct event ev = {.kind = EVENT_RESTART, .app = "web", .target = target};

	app_serves();
	configure_as(target, 1, 0);
	gets_up(3);
	gets_up(4);
	ck_assert_ptr_nonnull(core->apps->previous);
	ev.target.conf = &conf;
	ev.target.launch = &cookies[2];
	ev.target.release = (struct release_id){.number = 3, .code = 3, .place = 3};
	ev.target.same_ports = false;
	take(&ev);
	for (worker_id w = 1; w <= 4; w++)
		exited(w, 0, 0);
	ck_assert_uint_eq(core->apps->generation->number, 3);
	ck_assert_ptr_null(core->apps->previous);
}
END_TEST

/* The second reload is asked for while the first one runs. */
START_TEST(way_back_does_not_lead_to_another_address_after_two_reloads)
{
	app_serves();
	target.same_ports = false;
	configure_as(target, 1, 0);
	target.same_ports = true; /* as generation 1 */
	configure_as(target, 2, 0);
	gets_up(3);
	gets_up(4);
	exited(1, 0, 0);
	exited(2, 0, 0);
	gets_up(5);
	gets_up(6);
	ck_assert_uint_eq(core->apps->generation->number, 3);
	ck_assert_ptr_null(core->apps->previous);
}
END_TEST

static void
stops(worker_id first, worker_id last)
{
	operate(EVENT_STOP, 0);
	for (worker_id w = first; w <= last; w++)
		exited(w, 0, 0);
}

static void
starts(worker_id first, worker_id last)
{
	operate(EVENT_START, 0);
	for (worker_id w = first; w <= last; w++)
		gets_up(w);
}

START_TEST(stopped_app_goes_back_and_forth_again)
{
	app_serves();
	configure_as(target, 1, 0);
	gets_up(3);
	gets_up(4);
	stops(1, 4);
	operate(EVENT_ROLLBACK, 0);
	is_intact(true);
	starts(5, 6);
	ck_assert_uint_eq(core->apps->generation->number, 1);
	operate(EVENT_ROLLBACK, 0);
	is_intact(true);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 2);
}
END_TEST

/* The workers of all generations before the last one still drain. */
START_TEST(rollout_waits_at_any_limit_of_generations)
{
	const unsigned limit = 12;

	conf.max_generations = limit;
	conf.stop_timeout_ms = 60000;
	target.workers = 1;
	for (unsigned n = 1; n <= limit; n++) {
		configure_as(target, (int)n, 0);
		gets_up(n);
	}
	configure_as(target, 0, 0);
	ck_assert(has_note(NOTE_ROLLOUT_WAITING));
	ck_assert_ptr_null(find(ACTION_SPAWN));
	exited(1, 0, 0);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
}
END_TEST

START_TEST(canary_of_a_stopped_app_is_forgotten)
{
	struct core_target careful = target;

	app_serves();
	stops(1, 2);
	careful.canary = 1;
	careful.hold_ms = 3000;
	configure_as(careful, 1, 0);
	starts(3, 4);
	configure_as(target, 2, 0);
	gets_up(5);
	gets_up(6);
	exited(3, 0, 0);
	exited(4, 0, 0);
	operate(EVENT_ROLLBACK, 7);
	is_intact(true);
	gets_up(7);
	gets_up(8);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(code_that_an_app_serves_is_rejected_only_for_other_apps)
{
	const uint64_t good = 1, bad = 2;
	struct rejection_test serving = {.code = bad, .own = &bad};
	struct rejection_test other = {.code = bad, .own = &good};
	struct rejections list = {0};

	rejections_set(&list, bad, REJECTION_FAILED);
	rejection_test_add(&serving, &list, good);
	rejection_test_add(&other, &list, good);
	ck_assert_int_eq(serving.result, REJECTION_NONE);
	ck_assert_int_eq(other.result, REJECTION_FAILED);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, end_of_a_rollout_names_the_new_generation);
	tcase_add_test(t, stopped_app_goes_back_and_forth_again);
	tcase_add_test(t, rollout_waits_at_any_limit_of_generations);
	tcase_add_test(t, operators_number_of_workers_stays_for_a_minute_of_calm);
	tcase_add_loop_test(t, number_of_an_operator_wins_over_one_by_the_load, 0, 2);
	tcase_add_test(t, calm_before_a_stop_is_forgotten);
	tcase_add_test(t, canary_of_a_stopped_app_is_forgotten);
	tcase_add_test(t, restart_at_another_address_closes_the_way_back);
	tcase_add_test(t, way_back_does_not_lead_to_another_address_after_two_reloads);
	tcase_add_test(t, rollout_lasts_until_the_probation_is_over);
	tcase_add_test(t, death_on_probation_brings_the_old_generation_back);
	tcase_add_test(t, next_operation_ends_the_probation);
	tcase_add_test(t, output_returns_with_a_failed_rollout);
	tcase_add_test(t, rollback_neither_waits_for_memory_nor_risks_its_workers);
	tcase_add_test(t, output_returns_with_an_operators_rollback);
	tcase_add_test(t, canary_goes_first_and_the_others_follow);
	tcase_add_test(t, canary_does_not_wait_for_slots_that_come_after_it);
	tcase_add_test(t, way_back_ends_though_a_slot_gives_up);
	tcase_add_test(t, rollout_fails_if_a_new_worker_dies_within_min_uptime);
	tcase_add_test(t, rollout_fails_if_a_new_worker_dies_again_and_again);
	tcase_add_test(t, canary_that_dies_is_replaced_by_the_old_generation);
	tcase_add_test(t, rollback_rolls_out_the_generation_before);
	tcase_add_loop_test(t, rollback_after_a_rotation_needs_a_choice, 0, 2);
	tcase_add_test(t, undoing_a_rotation_keeps_the_previous_code);
	tcase_add_test(t, rollback_starts_the_renewed_release);
	tcase_add_test(t, rollback_has_no_probation);
	tcase_add_test(t, rollback_needs_the_old_files);
	tcase_add_test(t, rollback_takes_a_rollout_back_that_is_under_way);
	tcase_add_test(t, number_of_workers_follows_the_load);
	tcase_add_test(t, no_range_means_no_look);
	tcase_add_test(t, code_that_an_app_serves_is_rejected_only_for_other_apps);
}

int
main(void)
{
	return run_suite("core rollback", setup, teardown, add_tests);
}
