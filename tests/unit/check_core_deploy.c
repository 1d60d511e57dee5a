/*
 * check_core_deploy: a deploy of two apps, and rollout = together.
 */
#include "core_support.h"

static struct conf_app api, web;
static worker_id last; /* the newest worker that has a process */

static void
setup(void)
{
	core_support_setup();
	conf.ready = READY_CHANNEL;
	conf.listen_len = 1;
	conf.proof_ms = 1000;
	conf.rollout = ROLLOUT_TOGETHER;
	api = web = conf;
	api.name = (char *)"api";
	last = 0;
}

/* Gives all workers that the core has asked for their processes. Returns how many there were. */
static unsigned
spawn_all(void)
{
	unsigned n = core->last_worker - last;

	while (last < core->last_worker)
		spawned(++last);
	return n;
}

static void
configure(int cookie, unsigned workers, request_id request)
{
	const struct core_target targets[] = {
	    {.conf = &api, .launch = &cookies[cookie], .workers = workers, .same_ports = true},
	    {.conf = &web, .launch = &cookies[cookie + 1], .workers = workers, .same_ports = true},
	};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = request};

	ev.configure.targets = targets;
	ev.configure.len = 2;
	take(&ev);
}

static void
both_run(unsigned workers)
{
	configure(0, workers, 0);
	spawn_all();
	for (worker_id w = 1; w <= last; w++)
		gets_ready(w, READY_BY_CHANNEL);
}

static worker_id
serving(const char *app, unsigned slot)
{
	return core_find_app(core, app)->slots[slot]->current->id;
}

static void
weighs(worker_id w, uint64_t bytes, uint64_t available_bytes)
{
	take(&(struct event){
	    .kind = EVENT_WEIGHED, .worker = w, .weighed = {bytes, available_bytes}});
}

START_TEST(a_predecessor_stands_by_until_all_first_workers_have_proved_themselves)
{
	both_run(2);
	configure(2, 2, 7);
	ck_assert_uint_eq(spawn_all(), 2);
	gets_ready(5, READY_BY_CHANNEL);
	for (int i = 0; i < 8; i++)
		later(1 * SEC);
	ck_assert_uint_eq(spawn_all(), 0);
	ck_assert_uint_eq(serving("api", 0), 5);

	exited(6, 1, 0);
	ck_assert_uint_eq(serving("api", 0), 1);
	ck_assert_ptr_null(find(ACTION_VERIFY));
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_str_eq(find(ACTION_REPLY)->app, "web");
}
END_TEST

START_TEST(the_other_workers_share_half_of_the_available_memory)
{
	both_run(5);
	configure(2, 5, 7);
	spawn_all();
	gets_ready(11, READY_BY_CHANNEL);
	gets_ready(12, READY_BY_CHANNEL);
	later(1 * SEC);
	ck_assert_uint_eq(count(ACTION_WEIGH), 2);
	ck_assert_uint_eq(spawn_all(), 2);
	weighs(11, 100, 1200);
	ck_assert_uint_eq(spawn_all(), 3);
	weighs(12, 100, 1200);
	ck_assert_uint_eq(spawn_all(), 1);
}
END_TEST

START_TEST(a_second_deploy_waits_for_the_first)
{
	both_run(1);
	configure(2, 1, 7);
	ck_assert_uint_eq(spawn_all(), 2);
	configure(4, 1, 8);
	exited(3, 1, 0);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	exited(4, 0, SIGTERM);
	ck_assert_uint_eq(spawn_all(), 2);
	gets_ready(5, READY_BY_CHANNEL);
	gets_ready(6, READY_BY_CHANNEL);
	later(1 * SEC);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 8);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

START_TEST(stopping_a_planned_app_fails_the_deploy)
{
	both_run(1);
	configure(2, 1, 7);
	spawn_all();
	gets_ready(3, READY_BY_CHANNEL);
	take(&(struct event){.kind = EVENT_STOP, .app = "web"});
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_FAILED);
	ck_assert_uint_eq(serving("api", 0), 1);
	ck_assert_int_eq(core_find_app(core, "web")->wanted, APP_REST);
}
END_TEST

START_TEST(stops_that_wait_for_each_other_still_end)
{
	static char *after_api[] = {(char *)"api", NULL}, *after_web[] = {(char *)"web", NULL};
	static const char *const names[] = {"api", "web"};

	both_run(1);
	api.after = after_web;
	web.after = after_api;
	take(&(struct event){.kind = EVENT_STOP, .request = 7, .stop = {names, 2}});
	ck_assert_uint_eq(count(ACTION_SIGNAL) + count(ACTION_DRAIN), 1);
	exited(2, 0, 0);
	exited(1, 0, 0);
	ck_assert_int_eq(find(ACTION_REPLY)->reply.code, REPLY_DONE);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, a_predecessor_stands_by_until_all_first_workers_have_proved_themselves);
	tcase_add_test(t, the_other_workers_share_half_of_the_available_memory);
	tcase_add_test(t, a_second_deploy_waits_for_the_first);
	tcase_add_test(t, stopping_a_planned_app_fails_the_deploy);
	tcase_add_test(t, stops_that_wait_for_each_other_still_end);
}

int
main(void)
{
	return run_suite("core deploy", setup, teardown, add_tests);
}
