/*
 * queues: who wakes the loop, what the core is told, and what becomes of a queue that nobody takes
 * from, on real sockets.
 */
#include <check.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "broodd/api/command.h"
#include "fakeloop.h"
#include "broodd/balance/backlog.h"
#include "broodd/balance/queues.h"
#include "run_suite.h"
#include "lib/reuseport/ebpf.h"
#include "lib/reuseport/queue.h"
#include "lib/util/clock.h"
#include "sys_support.h"
#include "skip.h"

static struct fake_loop f;

static void
set_up(void)
{
	fake_loop_init(&f, "127.0.0.1");
}

static void
tear_down(void)
{
	fake_loop_done(&f);
}

static bool
is_asleep(struct fake_loop *x)
{
	return fake_loop_is_asleep(x);
}

/* Set by a test: what it waits to be told. */
static unsigned at_slot, at_seat;
static int at_len;

static bool
is_told(struct fake_loop *x)
{
	return fake_loop_told_len(x, at_slot, at_seat) == at_len;
}

static bool
comes_to(unsigned slot, unsigned seat, int len)
{
	at_slot = slot;
	at_seat = seat;
	at_len = len;
	return fake_loop_run(&f, is_told, FAKE_LONG_MS);
}

static void
fall_asleep(void)
{
	/* The first turn settles what is stale. */
	fake_loop_pass(&f, 1);
	ck_assert(fake_loop_run(&f, is_asleep, FAKE_LONG_MS));
}

static unsigned
length(unsigned slot, unsigned seat)
{
	unsigned len = 0, limit;

	ck_assert_int_eq(queue_length(fake_loop_fd(&f, slot, seat), &len, &limit), 0);
	return len;
}

static void
be(unsigned slot, enum worker_state state)
{
	f.workers[slot].state = state;
	queues_settle(&f.l, "web");
}

START_TEST(an_idle_app_wakes_nobody)
{
	fall_asleep();
	fake_loop_pass(&f, 50);
	ck_assert(fake_loop_is_asleep(&f));
	ck_assert_uint_eq(f.looks, 0);
	ck_assert_uint_eq(f.events, 0);
}
END_TEST

START_TEST(what_waits_is_told_until_it_is_gone)
{
	int client, taken;

	fall_asleep();
	client = fake_loop_connect(&f, 1, 0);
	ck_assert(comes_to(1, 0, 1));
	ck_assert(!fake_loop_is_asleep(&f));
	/* Both seats of every slot, with the limit that the address was given. */
	ck_assert_uint_eq(f.samples_len, 2 * FAKE_SLOTS);
	ck_assert_uint_eq(f.samples[0].limit, 100);
	ck_assert_int_eq(fake_loop_told_len(&f, 2, 0), 0);
	taken = fake_loop_accept(&f, 1, 0);
	ck_assert(comes_to(1, 0, 0));
	fall_asleep();
	ck_assert_int_eq(close(client), 0);
	ck_assert_int_eq(close(taken), 0);
}
END_TEST

START_TEST(a_twin_that_nobody_holds_is_watched)
{
	int client;

	fall_asleep();
	client = fake_loop_connect(&f, 3, 1);
	ck_assert(comes_to(3, 1, 1));
	ck_assert_int_eq(close(client), 0);
}
END_TEST

/* Its queue may stay full for hours: that is looked at now and then, and hides nobody else's. */
START_TEST(a_stalled_queue_ticks_slowly_and_hides_no_other)
{
	int clients[2];
	unsigned looks;

	be(2, WORKER_STALLED);
	f.workers[2].serving.stall_logged = true; /* it is not merely busy */
	fake_loop_steer(&f, 2, false);
	clients[0] = fake_loop_connect(&f, 2, 0);
	ck_assert(comes_to(2, 0, 1));
	looks = f.looks;
	fake_loop_pass(&f, 300);
	/* 16 in a hurry, then one each 20 ms; at full speed it would be 300 */
	ck_assert_uint_le(f.looks - looks, 40);
	clients[1] = fake_loop_connect(&f, 0, 0);
	ck_assert(comes_to(0, 0, 1));
	ck_assert_int_eq(fake_loop_told_len(&f, 2, 0), 1);
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(close(clients[i]), 0);
}
END_TEST

static void
count_poll(uv_handle_t *h, void *count)
{
	*(unsigned *)count += h->type == UV_POLL && uv_is_active(h);
}

static unsigned
count_polls(void)
{
	unsigned count = 0;

	uv_walk(&f.l.uv, count_poll, &count);
	return count;
}

/* At a peak every worker is briefly stalled, and a long stall_after has the same effect. */
START_TEST(a_busy_queue_ticks_slowly_and_hides_no_other)
{
	uint64_t began_us;
	int clients[2];
	unsigned looks;

	f.conf.stall_after_ms = _i == 0 ? 3 : 1000;
	be(2, _i == 0 ? WORKER_STALLED : WORKER_READY);
	clients[0] = fake_loop_connect(&f, 2, 0);
	ck_assert(comes_to(2, 0, 1));
	looks = f.looks;
	began_us = clock_now_us();
	fake_loop_pass(&f, 300);
	/* A few while the period grows, then one each 16 ms. */
	ck_assert_uint_le(f.looks - looks, 10 + (clock_now_us() - began_us) / 16000);
	/* The timer and the epoll set, so that the next client does not wait for a tick. */
	ck_assert_uint_eq(count_polls(), 2);
	clients[1] = fake_loop_connect(&f, 0, 0);
	ck_assert(comes_to(0, 0, 1));
	ck_assert_int_eq(close(fake_loop_accept(&f, 2, 0)), 0);
	ck_assert(comes_to(2, 0, 0));
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(close(clients[i]), 0);
}
END_TEST

static bool
can_wait(struct backlog *o)
{
	bool takes;

	ck_assert(backlog_settle(o, launches_of(f.l.launches, "web"), &f.app));
	(void)backlog_look(o, &takes);
	return backlog_can_wait(o);
}

START_TEST(a_queue_that_may_stall_its_worker_cannot_wait)
{
	int client = fake_loop_connect(&f, 0, 0);
	struct backlog o;

	f.conf.stall_after_ms = 3;
	ck_assert_int_eq(backlog_init(&o), 0);
	ck_assert(!can_wait(&o));
	f.workers[0].state = WORKER_STALLED;
	ck_assert(can_wait(&o));
	f.workers[0].state = WORKER_DRAINING;
	ck_assert(!can_wait(&o));
	/* The only worker has nobody to be bypassed for. */
	for (unsigned i = 0; i < FAKE_SLOTS; i++)
		f.workers[i].state = i == 0 ? WORKER_READY : WORKER_DEAD;
	ck_assert(can_wait(&o));
	backlog_done(&o);
	ck_assert_int_eq(close(client), 0);
}
END_TEST

START_TEST(on_the_ring_the_tick_is_slow)
{
	unsigned looks;
	int client;

	for (unsigned i = 0; i < FAKE_SLOTS; i++)
		f.workers[i].has_epollset = true;
	queues_settle(&f.l, "web");
	fall_asleep();
	client = fake_loop_connect(&f, 1, 0);
	ck_assert(comes_to(1, 0, 1));
	looks = f.looks;
	fake_loop_pass(&f, 200);
	ck_assert_uint_ge(f.looks, looks);
	/* Ten ticks, and up to three at the edges if the test is preempted. */
	ck_assert_uint_le(f.looks - looks, 13);
	ck_assert_int_eq(close(client), 0);
}
END_TEST

START_TEST(a_parked_slot_is_told_of_while_it_holds_something)
{
	int client, taken;

	f.app.slots_len = FAKE_SLOTS - 1;
	fake_loop_steer(&f, FAKE_SLOTS - 1, false);
	fall_asleep();
	client = fake_loop_connect(&f, FAKE_SLOTS - 1, 0);
	ck_assert(comes_to(FAKE_SLOTS - 1, 0, 1));
	ck_assert_uint_eq(f.samples_len, 2 * (FAKE_SLOTS - 1) + 1);
	taken = fake_loop_accept(&f, FAKE_SLOTS - 1, 0);
	ck_assert(comes_to(FAKE_SLOTS - 1, 0, 0));
	ck_assert_int_eq(close(client), 0);
	ck_assert_int_eq(close(taken), 0);
	client = fake_loop_connect(&f, 0, 0);
	ck_assert(comes_to(0, 0, 1));
	ck_assert_int_eq(fake_loop_told_len(&f, FAKE_SLOTS - 1, 0), -1);
	ck_assert_int_eq(close(client), 0);
}
END_TEST

START_TEST(neither_core_nor_status_counts_our_own_connections)
{
	struct slot_queue q;
	int ours, clients;

	fall_asleep();
	queues_own(&f.l, "web", 1, 0, 1);
	ours = fake_loop_connect(&f, 1, 0);
	fake_loop_pass(&f, 50);
	ck_assert_uint_eq(f.looks, 0);
	ck_assert(queues_report(&f.l, "web", 1, &q));
	ck_assert_uint_eq(q.now, 0);
	ck_assert_uint_eq(q.most, 0);
	clients = fake_loop_connect(&f, 1, 0);
	ck_assert(comes_to(1, 0, 1));
	ck_assert(queues_report(&f.l, "web", 1, &q));
	ck_assert_uint_eq(q.now, 1);
	ck_assert_uint_eq(q.most, 1);
	queues_own(&f.l, "web", 1, 0, -1);
	ck_assert(comes_to(1, 0, 2));
	ck_assert_int_eq(close(ours), 0);
	ck_assert_int_eq(close(clients), 0);
}
END_TEST

START_TEST(status_has_now_most_and_limit)
{
	struct slot_queue q;
	int clients[3];

	fall_asleep();
	for (int i = 0; i < 3; i++)
		clients[i] = fake_loop_connect(&f, 1, i == 2);
	ck_assert(queues_report(&f.l, "web", 1, &q));
	ck_assert_uint_eq(q.now, 3);
	ck_assert_uint_eq(q.most, 3);
	ck_assert_uint_eq(q.limit, 100);
	ck_assert_int_eq(close(fake_loop_accept(&f, 1, 1)), 0);
	ck_assert(queues_report(&f.l, "web", 1, &q));
	ck_assert_uint_eq(q.now, 2);
	ck_assert_uint_eq(q.most, 3);
	ck_assert(queues_report(&f.l, "web", 2, &q));
	ck_assert_uint_eq(q.most, 0);
	ck_assert(!queues_report(&f.l, "web", FAKE_SLOTS, &q));
	ck_assert(!queues_report(&f.l, "api", 0, &q));
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(close(clients[i]), 0);
}
END_TEST

/* R8: until the guard has told it to listen again, it is silent, and then it is watched again. */
START_TEST(R8_a_listener_that_was_shut_down_does_not_spin)
{
	int client;

	fall_asleep();
	ck_assert_int_eq(shutdown(fake_loop_fd(&f, 1, 0), SHUT_RD), 0);
	listener_left_group(f.ls, 1);
	fake_loop_pass(&f, 20);
	ck_assert(fake_loop_run(&f, is_asleep, FAKE_LONG_MS));
	ck_assert_int_eq(listen(fake_loop_fd(&f, 1, 0), 100), 0);
	listener_joined_group(f.ls, 1);
	fake_loop_steer(&f, 1, true);
	fall_asleep();
	client = fake_loop_connect(&f, 1, 0);
	ck_assert(comes_to(1, 0, 1));
	ck_assert_int_eq(close(client), 0);
}
END_TEST

/* A shared socket, or one that the kernel spreads over, is nobody's own. */
START_TEST(unsteered_apps_are_watched_while_nobody_serves)
{
	struct slot_queue q;
	int client;

	f.ls->shape = LISTENER_ONE;
	queues_reopen(&f.l, "web");
	fall_asleep();
	f.ls->shape = LISTENER_STEERED;
	client = fake_loop_connect(&f, 0, 0);
	f.ls->shape = LISTENER_ONE;
	fake_loop_pass(&f, 30);
	ck_assert_uint_eq(f.looks, 0);
	ck_assert(!queues_report(&f.l, "web", 0, &q));
	for (unsigned i = 0; i < FAKE_SLOTS; i++)
		be(i, WORKER_STARTING);
	ck_assert(comes_to(0, 0, 1));
	ck_assert_int_eq(fake_loop_told_len(&f, 0, 1), -1);
	f.ls->shape = LISTENER_STEERED;
	ck_assert_int_eq(close(client), 0);
}
END_TEST

/* Each worker has failed, and a client waits. */
START_TEST(a_full_queue_without_a_worker_wakes_nobody)
{
	int client = fake_loop_connect(&f, 1, 0);
	unsigned looks, seconds = 0;

	for (unsigned i = 0; i < FAKE_SLOTS; i++)
		be(i, WORKER_DEAD);
	ck_assert(comes_to(1, 0, 1));
	do {
		looks = f.looks;
		fake_loop_pass(&f, 1100);
	} while (f.looks != looks && seconds++ < 20);
	ck_assert_uint_eq(f.looks, looks);
	be(1, WORKER_STARTING);
	for (int i = 0; i < 3000 && f.looks == looks; i++)
		fake_loop_pass(&f, 10);
	ck_assert_uint_gt(f.looks, looks);
	ck_assert_int_eq(close(client), 0);
}
END_TEST

START_TEST(an_app_may_go_while_its_queue_is_full)
{
	int client = fake_loop_connect(&f, 1, 0);

	ck_assert(comes_to(1, 0, 1));
	queues_forget(&f.l, "web");
	f.core.apps = NULL;
	queues_settle(&f.l, "web");
	fake_loop_pass(&f, 10);
	ck_assert(fake_loop_is_asleep(&f));
	f.core.apps = &f.app;
	ck_assert_int_eq(close(client), 0);
}
END_TEST

static unsigned
count_accepted(struct backlog *o)
{
	bool takes;

	(void)backlog_look(o, &takes);
	ck_assert_uint_gt(backlog_samples(o, FAKE_SLOTS), 0);
	return o->samples[0].accepted;
}

static void
accept_first(void)
{
	ck_assert_int_eq(close(accept(fake_loop_fd(&f, 0, 0), NULL, NULL)), 0);
}

START_TEST(an_arrival_hides_no_accept_and_a_move_is_none)
{
	struct backlog o;

	ck_assert_int_eq(backlog_init(&o), 0);
	ck_assert(backlog_settle(&o, launches_of(f.l.launches, "web"), &f.app));
	for (int i = 0; i < 3; i++) {
		(void)fake_loop_connect(&f, 0, 0);
		ck_assert_uint_eq(count_accepted(&o), 0);
	}
	accept_first();
	(void)fake_loop_connect(&f, 0, 0);
	ck_assert_uint_eq(count_accepted(&o), 1);
	ck_assert_uint_eq(count_accepted(&o), 0);
	accept_first();
	o.seats[0].was_moved = true;
	ck_assert_uint_eq(count_accepted(&o), 0);
	accept_first();
	ck_assert_uint_eq(count_accepted(&o), 1);
	backlog_done(&o);
}
END_TEST

static void
read_period(uv_handle_t *h, void *period_ms)
{
	struct itimerspec timer;
	int fd;

	if (h->type == UV_POLL && uv_fileno(h, &fd) == 0 && timerfd_gettime(fd, &timer) == 0)
		*(long *)period_ms = timer.it_interval.tv_nsec / 1000000;
}

/* Only a tick of 20 ms wakes the loop, and no client does. */
static bool
is_resting(struct fake_loop *x)
{
	long period_ms = 0;

	uv_walk(&x->l.uv, read_period, &period_ms);
	return period_ms == 20 && count_polls() == 1;
}

static unsigned looks_due;

static bool
has_looked(struct fake_loop *x)
{
	return x->looks >= looks_due;
}

static bool
rests_after(unsigned looks)
{
	looks_due = f.looks + looks;
	ck_assert(fake_loop_run(&f, has_looked, 4 * FAKE_LONG_MS));
	return is_resting(&f);
}

/* Leaves one worker, with one client in its queue. */
static void
begin_rest(void)
{
	f.app.alive = 1;
	for (unsigned i = 1; i < FAKE_SLOTS; i++)
		be(i, WORKER_DEAD);
	(void)fake_loop_connect(&f, 0, 0);
	ck_assert(!rests_after(2));
	f.app.accepted_us++;
	ck_assert(rests_after(1));
}

/* In slow mode, a queue of constant length gets a tick of 500 ms after 250 looks. */
START_TEST(a_single_worker_is_sampled_every_20_ms_until_it_is_idle)
{
	begin_rest();
	ck_assert(rests_after(260));
	accept_first();
	fall_asleep();
	(void)fake_loop_connect(&f, 0, 0);
	ck_assert(comes_to(0, 0, 1));
	ck_assert(is_resting(&f));
}
END_TEST

START_TEST(a_growing_queue_ends_the_rest_until_it_moves)
{
	begin_rest();
	accept_first();
	for (int i = 0; i < 3; i++)
		(void)fake_loop_connect(&f, 0, 0);
	ck_assert(!rests_after(3));
	accept_first();
	ck_assert(rests_after(1));
}
END_TEST

enum { BY_RELOAD, BY_STALL, BY_CHECK, BY_UNREAD_SEAT, BY_AUTOSCALING, BY_MAX };

START_TEST(the_rest_ends_when_samples_matter)
{
	begin_rest();
	if (_i == BY_RELOAD) {
		f.app.alive++;
		be(1, WORKER_STARTING);
	} else if (_i == BY_STALL) {
		be(0, WORKER_STALLED);
	} else if (_i == BY_CHECK) {
		queues_check(&f.l, "web", 0, 0, 1);
	} else if (_i == BY_UNREAD_SEAT) {
		(void)fake_loop_connect(&f, 0, 1);
	} else {
		f.generation.most_workers = 2;
	}
	ck_assert(!rests_after(1));
	f.app.accepted_us++;
	ck_assert(!rests_after(1));
}
END_TEST

static const struct action rescue_2 = {.kind = ACTION_REDISTRIBUTE, .app = "web", .slot = 2};

static void
stall_with(int clients[], unsigned n)
{
	be(2, WORKER_STALLED);
	f.workers[2].serving.stall_logged = true;
	fake_loop_steer(&f, 2, false);
	for (unsigned i = 0; i < n; i++)
		clients[i] = fake_loop_connect(&f, 2, 0);
	ck_assert(comes_to(2, 0, (int)n));
	ck_assert_uint_eq(queues_flushes(&f.l, "web", 2, 0), 0);
}

START_TEST(R4_a_rescued_queue_goes_to_workers_that_are_ready)
{
	unsigned others = 0;
	struct slot_queue q;
	int clients[8];

	fake_loop_done(&f);
	/* First by the sysctl, then by eBPF. */
	if (_i == 0)
		forbid_syscall(SYS_bpf, EPERM);
	fake_loop_own_network(_i == 0);
	fake_loop_init(&f, "127.0.0.1");
	if (!queue_can_migrate() && !ebpf_can_migrate() &&
	    (skip_without("migration") || skip(UNAVAILABLE "queue migration in this kernel")))
		return;
	stall_with(clients, 8);
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_uint_eq(length(2, 0), 0);
	for (unsigned i = 0; i < FAKE_SLOTS; i++) {
		others += length(i, 0);
		ck_assert_uint_eq(length(i, 1), 0);
	}
	ck_assert_uint_eq(others, 8);
	ck_assert(queues_report(&f.l, "web", 2, &q));
	ck_assert_uint_eq(q.rescued, 8);
	ck_assert_uint_eq(queues_flushes(&f.l, "web", 2, 0), 1);
	ck_assert_uint_eq(queues_flushes(&f.l, "web", 2, 1), 0);
	ck_assert_ptr_nonnull(strstr(f.told, "queue_rescued: moved 8 queued connections"));
	/* Nothing is there any more: nothing is done or said. */
	f.told[0] = '\0';
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_uint_eq(queues_flushes(&f.l, "web", 2, 0), 1);
	ck_assert_str_eq(f.told, "");
	/* The order of the group is another one, and known: a seat is still found. */
	clients[0] = fake_loop_connect(&f, 2, 0);
	ck_assert_uint_eq(length(2, 0), 1);
}
END_TEST

START_TEST(R4_a_queue_that_cannot_be_given_away_stays)
{
	struct slot_queue q;
	int clients[2];

	fake_loop_done(&f);
	forbid_syscall(SYS_bpf, EPERM);
	fake_loop_own_network(false);
	fake_loop_init(&f, "127.0.0.1");
	if (queue_can_migrate() && skip_without("namespaces"))
		return;
	stall_with(clients, 2);
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_uint_eq(length(2, 0), 2);
	ck_assert(queues_report(&f.l, "web", 2, &q));
	ck_assert_uint_eq(q.rescued, 0);
	ck_assert_uint_eq(queues_flushes(&f.l, "web", 2, 0), 0);
	ck_assert_ptr_nonnull(strstr(f.told, "queue_stuck"));
	f.told[0] = '\0';
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_str_eq(f.told, ""); /* once a stall */
	f.slots[2].stalls++;
	f.workers[2].serving.stall_logged = false;
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_str_eq(f.told, ""); /* and not if the stall itself is not told of */
	f.workers[2].serving.stall_logged = true;
	queues_redistribute(&f.l, &rescue_2);
	ck_assert_ptr_nonnull(strstr(f.told, "queue_stuck"));
}
END_TEST

static void
add_tests(TCase *tcase)
{
	tcase_set_timeout(tcase, 300);
	tcase_add_test(tcase, an_idle_app_wakes_nobody);
	tcase_add_test(tcase, what_waits_is_told_until_it_is_gone);
	tcase_add_test(tcase, a_twin_that_nobody_holds_is_watched);
	tcase_add_test(tcase, a_stalled_queue_ticks_slowly_and_hides_no_other);
	tcase_add_loop_test(tcase, a_busy_queue_ticks_slowly_and_hides_no_other, 0, 2);
	tcase_add_test(tcase, a_queue_that_may_stall_its_worker_cannot_wait);
	tcase_add_test(tcase, on_the_ring_the_tick_is_slow);
	tcase_add_test(tcase, a_parked_slot_is_told_of_while_it_holds_something);
	tcase_add_test(tcase, neither_core_nor_status_counts_our_own_connections);
	tcase_add_test(tcase, status_has_now_most_and_limit);
	tcase_add_test(tcase, R8_a_listener_that_was_shut_down_does_not_spin);
	tcase_add_test(tcase, unsteered_apps_are_watched_while_nobody_serves);
	tcase_add_test(tcase, a_full_queue_without_a_worker_wakes_nobody);
	tcase_add_test(tcase, an_arrival_hides_no_accept_and_a_move_is_none);
	tcase_add_test(tcase, a_single_worker_is_sampled_every_20_ms_until_it_is_idle);
	tcase_add_test(tcase, a_growing_queue_ends_the_rest_until_it_moves);
	tcase_add_loop_test(tcase, the_rest_ends_when_samples_matter, 0, BY_MAX);
	tcase_add_test(tcase, an_app_may_go_while_its_queue_is_full);
	tcase_add_loop_test(tcase, R4_a_rescued_queue_goes_to_workers_that_are_ready, 0, 2);
	tcase_add_test(tcase, R4_a_queue_that_cannot_be_given_away_stays);
}

int
main(void)
{
	return run_suite("queues", set_up, tear_down, add_tests);
}
