/*
 * check_core_pairs: neighbouring workers that share a socket (pair.c): who gets which socket, when they are
 * ready, and how they leave it.
 */
#include <errno.h>

#include "core_support.h"

static void
setup(void)
{
	core_support_setup();
	conf.balance = BALANCE_EVEN;
	conf.sockets = SOCKETS_PAIRS;
	conf.ready = READY_AUTO;
	conf.stall_after_ms = 3;
	conf.listen_len = 1;
}

static void
configure(unsigned workers, int cookie)
{
	const struct core_target t = {.workers = workers, .plan = plan_for(STEERED)};

	configure_as(t, cookie, (request_id)cookie + 1);
}

/* Starts the app. A tested worker accepts after 20 ms. */
static void
app_is_up(unsigned workers)
{
	configure(workers, 0);
	for (worker_id w = 1; w <= workers; w++)
		spawned(w);
	later(20 * MS);
	for (worker_id w = 1; w <= workers; w++)
		if (core_find_worker(core, w)->probing)
			probed(w, PROBE_ACCEPT, true);
	later(20 * MS);
	ck_assert_uint_eq(app_count_ready(core->apps), workers);
}

static const struct worker *
slot_worker(unsigned slot)
{
	return core->apps->slots[slot]->current;
}

/* One look at the seats 0: waiting[i] connections wait at slot i's. */
static void
look(const unsigned *waiting, unsigned n)
{
	struct queue_sample items[8];
	struct event ev = {.kind = EVENT_QUEUES, .app = "web"};

	for (unsigned i = 0; i < n; i++)
		items[i] = (struct queue_sample){.slot = i, .len = waiting[i], .limit = 128};
	ev.queues.items = items;
	ev.queues.len = n;
	now += MS;
	take(&ev);
}

START_TEST(neighbours_share_a_socket_and_nobody_is_alone)
{
	static const char *const tables[] = {"", "0.0", "0.0 0.0", "0.0 0.0 0.0", "0.0 0.0 2.0 2.0",
	    "0.0 0.0 2.0 2.0 2.0", "0.0 0.0 2.0 2.0 4.0 4.0"};

	app_is_up((unsigned)_i);
	ck_assert_str_eq(table(), tables[_i]);
}
END_TEST

START_TEST(empty_slot_sends_no_clients_to_its_starting_neighbor)
{
	const struct steer_table *t;

	conf.ready = READY_NOTIFY;
	configure(2, 0);
	spawned(1);
	spawned(2);
	exited(2, 1, 0);
	t = &core->apps->steer;
	ck_assert_ptr_null(slot_worker(1));
	ck_assert_uint_eq(t->len, 2);
	for (unsigned i = 0; i < t->len; i++)
		ck_assert(t->seats[i].held || t->seats[i].seat != slot_worker(0)->seat);
}
END_TEST

START_TEST(second_worker_is_ready_after_twice_the_time_of_the_first)
{
	configure(2, 0);
	spawned(1);
	spawned(2);
	later(20 * MS);
	ck_assert_uint_eq(count(ACTION_PROBE), 1);
	ck_assert_uint_eq(find(ACTION_PROBE)->worker, 1);
	later(10 * MS);
	probed(1, PROBE_ACCEPT, true);
	later(29 * MS);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_STARTING);
	later(1 * MS);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_READY);
}
END_TEST

START_TEST(second_worker_is_tested_if_the_first_one_dies)
{
	configure(2, 0);
	spawned(1);
	spawned(2);
	later(20 * MS);
	exited(1, 1, 0);
	later(20 * MS);
	ck_assert_uint_eq(find(ACTION_PROBE)->worker, 2);
	probed(2, PROBE_ACCEPT, true);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_READY);
}
END_TEST

START_TEST(second_worker_is_not_ready_while_the_first_one_is_not)
{
	configure(2, 0);
	spawned(1);
	spawned(2);
	for (unsigned i = 0; i < 9; i++) {
		later(SEC);
		ck_assert_int_eq(slot_worker(0)->state, WORKER_STARTING);
		ck_assert_int_eq(slot_worker(1)->state, WORKER_STARTING);
	}
	later(SEC);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_BACKOFF);
}
END_TEST

START_TEST(old_workers_leave_together_when_both_new_ones_serve)
{
	app_is_up(2);
	configure(2, 1);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 1);
	spawned(3);
	later(20 * MS);
	probed(3, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "0.1 0.0");
	ck_assert_ptr_null(find(ACTION_WATCH)); /* the first old worker serves on */
	ck_assert_int_eq(core->apps->slots[0]->leaving->step, LEAVE_DELAY);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 1);
	spawned(4);
	later(40 * MS);
	ck_assert_str_eq(table(), "0.1 0.1");
	ck_assert_uint_eq(count(ACTION_WATCH), 2);
	ck_assert_int_eq(core->apps->slots[0]->leaving->step, LEAVE_CUT);
	ck_assert_int_eq(core->apps->slots[1]->leaving->step, LEAVE_CUT);
}
END_TEST

START_TEST(neighbour_serves_the_socket_of_a_dead_worker)
{
	app_is_up(4);
	exited(1, 0, SIGKILL);
	ck_assert_str_eq(table(), "0.0 2.0 2.0");
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0);
	spawned(5);
	later(40 * MS);
	ck_assert_str_eq(table(), "0.0 0.0 2.0 2.0");
}
END_TEST

START_TEST(neighbour_is_replaced_when_a_slot_goes)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .request = 7};

	app_is_up(4);
	ev.scale.workers = 3;
	take(&ev);
	ck_assert_ptr_null(find(ACTION_WATCH));
	later(0);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 2);
	spawned(5);
	later(40 * MS); /* at the socket of the first two */
	ck_assert_str_eq(table(), "0.0 0.0 0.0");
	ck_assert_uint_eq(count(ACTION_WATCH), 2);
}
END_TEST

START_TEST(slot_that_is_added_joins_its_neighbours)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web", .request = 7};

	app_is_up(1);
	for (unsigned n = 2; n <= 4; n++) {
		ev.scale.workers = n;
		ev.request++;
		take(&ev);
		spawned(n);
		later(40 * MS);
	}
	ck_assert_str_eq(table(), "0.0 0.0 0.0 0.0");
}
END_TEST

START_TEST(one_blocked_worker_changes_nothing_and_two_are_gone_round)
{
	app_is_up(4);
	for (unsigned i = 0; i < 10; i++)
		look((unsigned[]){i % 2, 0, 0, 0}, 4);
	ck_assert_str_eq(table(), "0.0 0.0 2.0 2.0");
	for (unsigned i = 0; i < 5; i++)
		look((unsigned[]){1, 0, 0, 0}, 4);
	ck_assert_str_eq(table(), "2.0 2.0");
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_STALLED);
	probed(1, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "0.0 2.0 2.0");
}
END_TEST

START_TEST(worker_with_an_epoll_set_gets_a_socket_of_its_own)
{
	configure(2, 0);
	for (worker_id w = 1; w <= 2; w++) {
		spawned(w);
		simple(EVENT_SPOKE, w);
		simple(EVENT_EPOLLSET, w);
		gets_ready(w, READY_BY_CHANNEL);
	}
	ck_assert_str_eq(table(), "0.0 1.0");
	exited(2, 0, SIGKILL);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0);
	ck_assert_uint_eq(slot_worker(1)->back, 0);
}
END_TEST

START_TEST(workers_that_are_addressed_have_sockets_of_their_own)
{
	conf.watchdog_ms = _i == 0 ? 1000 : 0;
	conf.probe_path = _i == 1 ? (char *)"/healthz" : NULL;
	conf.ready = _i == 2 ? READY_TCP : READY_AUTO;
	conf.balance = _i == 3 ? BALANCE_STICKY : BALANCE_EVEN;
	configure(2, 0);
	ck_assert_str_eq(table(), "0.0 1.0");
}
END_TEST

/* The old worker waits for its neighbour, which goes when the rollout is over; and its successor waits for its end,
 * since the new program turns out to be a job. */
START_TEST(worker_that_shares_its_socket_leaves_alone_if_its_successor_waits_for_it)
{
	struct conf_app job = conf;
	struct event reload = {.kind = EVENT_RELOAD, .app = "web"};
	struct event refused = {.kind = EVENT_SPAWN_FAILED, .worker = 5};

	app_is_up(3);
	job.listen_len = 0;
	job.handover = HANDOVER_AUTO;
	job.max_unavailable = 1;
	reload.target = (struct core_target){
	    .conf = &job, .launch = &cookies[1], .workers = 2, .plan = plan_of(&job, STEERED)};
	take(&reload);
	ck_assert_uint_eq(count(ACTION_SPAWN), 2);
	ck_assert_int_eq(core_find_worker(core, 2)->state, WORKER_DRAINING);
	refused.spawn_failed.transient = true;
	refused.spawn_failed.error = EAGAIN;
	take(&refused);
	spawned(4);
	gets_ready(4, READY_BY_NOTIFY);
	for (int i = 0; i < 30 && core_find_worker(core, 2)->step <= LEAVE_DELAY; i++)
		later(SEC);
	ck_assert_int_eq(core_find_worker(core, 2)->step, LEAVE_CUT);
	simple(EVENT_EMPTIED, 2);
	simple(EVENT_QUIET, 2);
	exited(2, 0, 0);
	later(SEC);
	ck_assert_uint_eq(find(ACTION_SPAWN)->worker, 5);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_loop_test(t, neighbours_share_a_socket_and_nobody_is_alone, 1, 7);
	tcase_add_test(t, empty_slot_sends_no_clients_to_its_starting_neighbor);
	tcase_add_test(t, second_worker_is_ready_after_twice_the_time_of_the_first);
	tcase_add_test(t, second_worker_is_tested_if_the_first_one_dies);
	tcase_add_test(t, second_worker_is_not_ready_while_the_first_one_is_not);
	tcase_add_test(t, old_workers_leave_together_when_both_new_ones_serve);
	tcase_add_test(t, worker_that_shares_its_socket_leaves_alone_if_its_successor_waits_for_it);
	tcase_add_test(t, neighbour_serves_the_socket_of_a_dead_worker);
	tcase_add_test(t, neighbour_is_replaced_when_a_slot_goes);
	tcase_add_test(t, slot_that_is_added_joins_its_neighbours);
	tcase_add_test(t, one_blocked_worker_changes_nothing_and_two_are_gone_round);
	tcase_add_test(t, worker_with_an_epoll_set_gets_a_socket_of_its_own);
	tcase_add_loop_test(t, workers_that_are_addressed_have_sockets_of_their_own, 0, 4);
}

int
main(void)
{
	return run_suite("core pairs", setup, teardown, add_tests);
}
