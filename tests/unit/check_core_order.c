/*
 * check_core_order: the keys `after` and `release`: what an app waits for before it starts.
 */
#include "broodd/core/ops/order.h"
#include "broodd/core/ops/releasecommand.h"
#include "core_support.h"

static struct conf_app db, web; /* web comes after db */
static char *after_db[] = {(char *)"db", NULL};
static char *migrate[] = {(char *)"migrate", NULL};

static void
setup(void)
{
	core_support_setup();
	db = web = conf;
	db.name = (char *)"db";
	web.after = after_db;
}

/* Both apps, web first, with one worker each. */
static void
configure(int cookie, request_id request)
{
	const struct core_target targets[] = {
	    {.conf = &web, .launch = &cookies[cookie], .workers = 1},
	    {.conf = &db, .launch = &cookies[cookie + 1], .workers = 1},
	};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = request};

	ev.configure.targets = targets;
	ev.configure.len = 2;
	take(&ev);
}

static void
is_spawned(const char *app)
{
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	ck_assert_str_eq(find(ACTION_SPAWN)->app, app);
	spawned(find(ACTION_SPAWN)->worker);
}

static void
command_ends(const char *app, bool ok)
{
	struct event ev = {.kind = EVENT_COMMAND_ENDED, .app = app};

	ev.command_ended.ok = ok;
	ev.command_ended.what = ok ? "" : "exit 1: no such table";
	take(&ev);
}

static void
operate(enum event_kind kind, const char *app, request_id request)
{
	struct event ev = {.kind = kind, .app = app, .request = request};

	take(&ev);
}

static void
both_run(void)
{
	configure(0, 0);
	is_spawned("db");
	gets_ready(1, READY_BY_CHANNEL);
	is_spawned("web");
	gets_ready(2, READY_BY_CHANNEL);
}

START_TEST(app_starts_when_the_one_before_it_is_ready)
{
	const struct app *a;

	configure(0, 7);
	a = core_find_app(core, "web");
	ck_assert_ptr_eq(app_waits_for(a), core_find_app(core, "db"));
	is_spawned("db");
	later(1 * MS);
	ck_assert_uint_eq(a->starts, 0);
	gets_ready(1, READY_BY_CHANNEL);
	ck_assert_ptr_null(app_waits_for(a));
	is_spawned("web");
	gets_ready(2, READY_BY_CHANNEL);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(job_before_it_has_to_be_done)
{
	db.restart = RESTART_NEVER;
	configure(0, 0);
	is_spawned("db");
	exited(1, 0, 0);
	is_spawned("web");
}
END_TEST

START_TEST(job_that_takes_long_is_not_done_when_it_counts_as_ready)
{
	db.restart = RESTART_NEVER;
	configure(0, 0);
	is_spawned("db");
	gets_ready(1, READY_BY_TIME);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	ck_assert_ptr_eq(app_waits_for(core_find_app(core, "web")), core_find_app(core, "db"));
	exited(1, 0, 0);
	is_spawned("web");
}
END_TEST

START_TEST(program_that_reports_readiness_is_up_even_if_it_runs_once)
{
	db.restart = RESTART_NEVER;
	configure(0, 0);
	is_spawned("db");
	gets_ready(1, READY_BY_NOTIFY);
	is_spawned("web");
}
END_TEST

/* The serving release has code 1 and place 10. 0.3.0 saved only the code of the last migration. */
static const struct {
	uint64_t code, place;
	bool has_root, is_excused;
} last_migrations[] = {
    {.code = 2, .place = 20, .is_excused = true},
    {.code = 2, .place = 10},
    {.code = 2, .has_root = true, .is_excused = true},
    {.code = 1, .has_root = true},
    {.code = 2},
};

START_TEST(saved_migration_excuses_a_failure_only_in_another_place)
{
	const struct app_past past = {.is_served = true,
	    .migrated = last_migrations[_i].code,
	    .migrated_place = last_migrations[_i].place};
	struct core_target t = {.conf = &db, .launch = cookies, .workers = 1, .past = &past};
	const struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.targets = &t, .len = 1}};

	t.release = (struct release_id){
	    .number = 1, .code = 1, .place = 10, .has_root = last_migrations[_i].has_root};
	db.release = migrate;
	take(&ev);
	command_ends("db", false);
	ck_assert_uint_eq(count(ACTION_SPAWN), last_migrations[_i].is_excused);
}
END_TEST

/* The worker has variables 1, and another release has migrated the database. */
static const struct {
	uint64_t migrated, now;
	bool has_crashed, is_excused;
} variables[] = {
    {.migrated = 2, .now = 3}, /* a mistyped password */
    {.migrated = 2, .now = 3, .has_crashed = true, .is_excused = true}, /* a repair */
    {.migrated = 2, .now = 2, .is_excused = true}, /* left over */
    {.migrated = 2, .now = 1, .is_excused = true}, /* unchanged */
    {.migrated = 0, .now = 3, .is_excused = true}, /* an older master did not record them */
};

START_TEST(untried_variables_end_the_excuse_while_a_worker_is_ready)
{
	const struct app_past past = {.is_served = true,
	    .migrated = 2,
	    .migrated_place = 20,
	    .migrated_variables = variables[_i].migrated};
	struct core_target t = {.conf = &db, .launch = cookies, .workers = 1, .past = &past};
	const struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.targets = &t, .len = 1}};

	t.release = (struct release_id){.number = 1, .code = 1, .place = 10, .variables = 1};
	db.release = migrate;
	take(&ev);
	command_ends("db", false);
	is_spawned("db");
	gets_ready(1, READY_BY_CHANNEL);
	t.past = NULL;
	t.launch = &cookies[1];
	t.release.number = t.release.variables = variables[_i].now;
	take(&ev);
	if (variables[_i].has_crashed)
		exited(1, 1, 0);
	command_ends("db", false);
	ck_assert_int_eq(has_note(NOTE_STEP_EXCUSED), variables[_i].is_excused);
}
END_TEST

START_TEST(app_fails_with_the_one_before_it)
{
	const struct slot *s;

	db.restart = RESTART_NEVER;
	configure(0, 7);
	is_spawned("db");
	exited(1, 1, 0);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	s = core_find_app(core, "web")->slots[0];
	ck_assert_int_eq(s->state, SLOT_FAILED);
	ck_assert_str_eq(s->reason, "web depends on db, which failed");
	ck_assert(has_note(NOTE_SLOT_FAILED));
}
END_TEST

START_TEST(stopped_app_is_not_waited_for)
{
	both_run();
	operate(EVENT_STOP, "db", 0);
	exited(1, 0, 0);
	operate(EVENT_STOP, "web", 0);
	exited(2, 0, 0);
	operate(EVENT_START, "web", 0);
	is_spawned("web");
}
END_TEST

static void
restart_web(int cookie, request_id request)
{
	struct event ev = {.kind = EVENT_RESTART, .app = "web", .request = request};

	ev.target = (struct core_target){.conf = &web, .launch = &cookies[cookie], .workers = 1};
	take(&ev);
}

/* The start would fail, so the worker that serves goes on. */
START_TEST(restart_after_an_app_that_has_failed_leaves_the_workers_alone)
{
	db.restart = RESTART_NEVER;
	both_run();
	exited(1, 1, 0);
	restart_web(2, 7);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_str_eq(find(ACTION_REPLY)->text,
	    "web depends on db, which failed; its current workers keep running");
	ck_assert_uint_eq(app_count_ready(core_find_app(core, "web")), 1);
	operate(EVENT_START, "db", 0);
	is_spawned("db");
	gets_ready(3, READY_BY_CHANNEL);
	restart_web(3, 8);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
}
END_TEST

START_TEST(workers_serve_while_their_restart_waits_for_another_app)
{
	const struct app *a;

	db.crash_burst = 0;
	both_run();
	exited(1, 1, 0);
	restart_web(2, 7);
	a = core_find_app(core, "web");
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	ck_assert_ptr_eq(app_waits_for(a), core_find_app(core, "db"));
	ck_assert(has_note(NOTE_ORDER_WAITING));
	later(1 * SEC);
	is_spawned("db");
	gets_ready(3, READY_BY_CHANNEL);
	ck_assert_ptr_null(app_waits_for(a));
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
	exited(2, 0, 0);
	is_spawned("web");
	gets_ready(4, READY_BY_CHANNEL);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(reload_does_not_wait_behind_a_restart_that_waits)
{
	struct event ev = {.kind = EVENT_RELOAD, .app = "web", .request = 8};

	db.crash_burst = 0;
	both_run();
	exited(1, 1, 0);
	restart_web(2, 7);
	ev.target = (struct core_target){.conf = &web, .launch = &cookies[3], .workers = 1};
	take(&ev);
	is_spawned("web");
	gets_ready(3, READY_BY_CHANNEL);
	ck_assert_uint_eq(count(ACTION_REPLY), 2);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(restart_that_waits_holds_up_no_other_operation)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .request = 8};

	db.crash_burst = 0;
	both_run();
	exited(1, 1, 0);
	restart_web(2, 7);
	ev.scale.workers = 2;
	take(&ev);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	ck_assert_str_eq(find(ACTION_REPLY)->text,
	    "web was not restarted: it was still waiting for db when `scale` was requested");
	is_spawned("web");
}
END_TEST

START_TEST(new_configuration_ends_the_wait)
{
	configure(0, 7);
	is_spawned("db");
	web.after = NULL;
	configure(2, 8);
	is_spawned("web");
}
END_TEST

START_TEST(master_stops_the_last_app_first)
{
	both_run();
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
	exited(2, 0, 0);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
	exited(1, 0, 0);
	ck_assert_ptr_nonnull(find(ACTION_EXIT));
}
END_TEST

/* Starts web, db and jobs as workers 1 to 3, with the highest shutdown_priority first, and shuts down. */
static void
shut_down_by_priority(void)
{
	const struct core_target targets[] = {
	    {.conf = &web, .launch = &cookies[0], .workers = 1},
	    {.conf = &db, .launch = &cookies[1], .workers = 1},
	    {.conf = &conf, .launch = &cookies[2], .workers = 1},
	};

	conf.name = (char *)"jobs";
	web.after = NULL;
	web.shutdown_priority = 2;
	db.shutdown_priority = 1;
	web.stop_timeout_ms = db.stop_timeout_ms = 60000;
	take(&(struct event){.kind = EVENT_CONFIGURE, .configure = {.targets = targets, .len = 3}});
	for (worker_id w = 1; w <= 3; w++) {
		spawned(w);
		gets_ready(w, READY_BY_NOTIFY);
	}
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
}

START_TEST(only_apps_without_shutdown_wait_share_five_seconds)
{
	web.shutdown_wait = _i;
	shut_down_by_priority();
	later((_i ? 20 : 3) * SEC);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 0);
	exited(1, 0, 0);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
	later((_i ? 5 : 2) * SEC - 1);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 0);
	later(1);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1003);
}
END_TEST

START_TEST(after_wins_over_shutdown_priority)
{
	db.shutdown_priority = 1;
	db.shutdown_wait = true;
	both_run();
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1002);
}
END_TEST

/* The app in the middle has no worker while it pauses after a crash, and will have one again. */
START_TEST(app_that_pauses_keeps_its_place_in_the_order)
{
	static char *after_web[] = {(char *)"web", NULL};
	struct conf_app jobs = conf;
	const struct core_target targets[] = {
	    {.conf = &db, .launch = &cookies[0], .workers = 1},
	    {.conf = &web, .launch = &cookies[1], .workers = 1},
	    {.conf = &jobs, .launch = &cookies[2], .workers = 1},
	};
	struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.targets = targets, .len = 3}};

	jobs.name = (char *)"jobs";
	jobs.after = after_web;
	web.crash_burst = 0;
	take(&ev);
	for (worker_id w = 1; w <= 3; w++) {
		spawned(w);
		gets_ready(w, READY_BY_CHANNEL);
	}
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1003);
	exited(2, 0, SIGKILL);
	ck_assert_int_eq(core_find_app(core, "web")->slots[0]->state, SLOT_BACKOFF);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	exited(3, 0, SIGTERM);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
}
END_TEST

START_TEST(quick_stop_has_no_order)
{
	both_run();
	shut_down(SHUTDOWN_GRACEFUL);
	shut_down(SHUTDOWN_QUICK);
	ck_assert_int_eq(find(ACTION_SIGNAL)->pid, 1001);
}
END_TEST

START_TEST(circle_of_single_reloads_stops)
{
	static char *after_web[] = {(char *)"web", NULL};

	both_run();
	db.after = after_web;
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
	exited(find(ACTION_SIGNAL)->worker, 0, 0);
	ck_assert_uint_eq(count(ACTION_SIGNAL), 1);
}
END_TEST

START_TEST(release_command_runs_before_the_first_worker)
{
	db.release = migrate;
	configure(0, 7);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	ck_assert_str_eq(find(ACTION_RUN_COMMAND)->app, "db");
	command_ends("db", true);
	is_spawned("db");
	exited(1, 1, 0);
	later(1 * SEC);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1); /* after a crash, without the command */
}
END_TEST

START_TEST(failed_release_keeps_the_old_workers)
{
	both_run();
	db.release = migrate;
	configure(2, 8);
	ck_assert_ptr_nonnull(find(ACTION_RUN_COMMAND));
	command_ends("db", false);
	ck_assert_uint_eq(app_count_ready(core_find_app(core, "db")), 1);
	ck_assert_uint_eq(core_find_app(core, "db")->generation->number, 1);
	ck_assert(has_note(NOTE_RELEASE_FAILED));
}
END_TEST

START_TEST(failed_first_release_fails_the_start_and_can_be_tried_again)
{
	const struct app *a;

	web.after = NULL;
	web.release = migrate;
	configure(0, 0);
	a = core_find_app(core, "web");
	command_ends("web", false);
	ck_assert_int_eq(a->slots[0]->state, SLOT_FAILED);
	ck_assert_str_eq(a->slots[0]->reason, "web: release command: exit 1: no such table");
	operate(EVENT_START, "web", 9);
	ck_assert_ptr_nonnull(find(ACTION_RUN_COMMAND));
	command_ends("web", true);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

START_TEST(rollback_ends_the_release_command_of_a_reload)
{
	struct event reload = {.kind = EVENT_RELOAD, .app = "web", .request = 8};

	both_run();
	web.release = migrate;
	reload.target = (struct core_target){.conf = &web, .launch = &cookies[2], .workers = 1};
	take(&reload);
	ck_assert_str_eq(find(ACTION_RUN_COMMAND)->app, "web");
	operate(EVENT_ROLLBACK, "web", 9);
	ck_assert_ptr_nonnull(find(ACTION_END_COMMAND));
	command_ends("web", false);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 9);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	ck_assert_uint_eq(count(ACTION_SPAWN), 0);
	ck_assert_uint_eq(core_find_app(core, "web")->generation->number, 1);
	ck_assert_uint_eq(app_count_ready(core_find_app(core, "web")), 1);
}
END_TEST

/* The reload replaces a start that is waiting for db. */
START_TEST(backoff_does_not_start_a_generation_before_its_release_command)
{
	struct conf_app migrating = web;
	struct event ev = {.kind = EVENT_RELOAD, .app = "web"};

	db.crash_burst = web.crash_burst = 0;
	web.restart_delay_ms = 1000;
	both_run();
	exited(1, 1, 0);
	exited(2, 1, 0);
	operate(EVENT_START, "web", 0);
	migrating.release = migrate;
	ev.target = (struct core_target){.conf = &migrating, .launch = &cookies[2], .workers = 1};
	take(&ev);
	later(200 * MS);
	is_spawned("db");
	gets_ready(3, READY_BY_CHANNEL);
	ck_assert(releasecommand_any_runs(core));
	later(2 * SEC);
	ck_assert_ptr_eq(find(ACTION_SPAWN)->launch, &cookies[0]);
	is_spawned("web");
	gets_ready(4, READY_BY_CHANNEL);
	command_ends("web", true);
	ck_assert_ptr_eq(find(ACTION_SPAWN)->launch, &cookies[2]);
}
END_TEST

START_TEST(stop_ends_the_release_command)
{
	web.after = NULL;
	web.release = migrate;
	configure(0, 7);
	operate(EVENT_STOP, "web", 8);
	ck_assert_ptr_nonnull(find(ACTION_END_COMMAND));
	ck_assert_ptr_null(find(ACTION_REPLY));
	command_ends("web", false);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 8);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
	operate(EVENT_START, "web", 9);
	ck_assert_ptr_nonnull(find(ACTION_RUN_COMMAND));
}
END_TEST

START_TEST(master_waits_for_the_release_command)
{
	web.after = NULL;
	web.release = migrate;
	configure(0, 0);
	is_spawned("db");
	shut_down(SHUTDOWN_NOW);
	ck_assert(find(ACTION_END_COMMAND)->end_command.now);
	exited(1, 0, SIGKILL);
	ck_assert_ptr_null(find(ACTION_EXIT));
	command_ends("web", false);
	ck_assert_ptr_nonnull(find(ACTION_EXIT));
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, app_starts_when_the_one_before_it_is_ready);
	tcase_add_test(t, job_before_it_has_to_be_done);
	tcase_add_test(t, job_that_takes_long_is_not_done_when_it_counts_as_ready);
	tcase_add_test(t, program_that_reports_readiness_is_up_even_if_it_runs_once);
	tcase_add_loop_test(t, saved_migration_excuses_a_failure_only_in_another_place, 0,
	    sizeof(last_migrations) / sizeof(*last_migrations));
	tcase_add_loop_test(t, untried_variables_end_the_excuse_while_a_worker_is_ready, 0,
	    sizeof(variables) / sizeof(*variables));
	tcase_add_test(t, app_fails_with_the_one_before_it);
	tcase_add_test(t, stopped_app_is_not_waited_for);
	tcase_add_test(t, restart_after_an_app_that_has_failed_leaves_the_workers_alone);
	tcase_add_test(t, workers_serve_while_their_restart_waits_for_another_app);
	tcase_add_test(t, reload_does_not_wait_behind_a_restart_that_waits);
	tcase_add_test(t, restart_that_waits_holds_up_no_other_operation);
	tcase_add_test(t, new_configuration_ends_the_wait);
	tcase_add_test(t, master_stops_the_last_app_first);
	tcase_add_test(t, app_that_pauses_keeps_its_place_in_the_order);
	tcase_add_loop_test(t, only_apps_without_shutdown_wait_share_five_seconds, 0, 2);
	tcase_add_test(t, after_wins_over_shutdown_priority);
	tcase_add_test(t, quick_stop_has_no_order);
	tcase_add_test(t, circle_of_single_reloads_stops);
	tcase_add_test(t, release_command_runs_before_the_first_worker);
	tcase_add_test(t, failed_release_keeps_the_old_workers);
	tcase_add_test(t, failed_first_release_fails_the_start_and_can_be_tried_again);
	tcase_add_test(t, rollback_ends_the_release_command_of_a_reload);
	tcase_add_test(t, backoff_does_not_start_a_generation_before_its_release_command);
	tcase_add_test(t, stop_ends_the_release_command);
	tcase_add_test(t, master_waits_for_the_release_command);
}

int
main(void)
{
	return run_suite("core order", setup, teardown, add_tests);
}
