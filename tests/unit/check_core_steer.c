/*
 * check_core_steer: who gets new connections, who is gone round, and how a worker is led out: single
 * decisions of the core (steer.c, stall.c, leave.c), each from the events that lead to it.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "broodd/core/life/health.h"
#include "broodd/core/sockets/steeringset.h"
#include "core_support.h"

static void
setup(void)
{
	core_support_setup();
	conf.balance = BALANCE_EVEN;
	conf.ready = READY_AUTO;
	conf.restart_delay_ms = 600;
	conf.stall_after_ms = 3;
	conf.probe_interval_ms = 1000;
	conf.probe_timeout_ms = 500;
	conf.probe_failures = 2;
	conf.listen_len = 1;
}

static void
configure(unsigned workers, int cookie)
{
	const struct core_target t = {
	    .workers = workers, .plan = plan_for(STEERED), .moves_queues = true};

	configure_as(t, cookie, (request_id)cookie + 1);
}

/* One look: lens[i] connections wait at seat 0 of slot i. Those that are gone were accepted. */
static void
look(const unsigned *lens, unsigned n)
{
	struct queue_sample items[8];
	struct event ev = {.kind = EVENT_QUEUES, .app = "web"};

	for (unsigned i = 0; i < n; i++) {
		unsigned before = core->apps->slots[i]->queue_len[0];

		items[i] = (struct queue_sample){.slot = i, .seat = 0, .len = lens[i], .limit = 128};
		items[i].accepted = before > lens[i] ? before - lens[i] : 0;
	}
	ev.queues.items = items;
	ev.queues.len = n;
	now += MS;
	take(&ev);
}

static void
app_is_up(unsigned workers)
{
	configure(workers, 0);
	for (worker_id w = 1; w <= workers; w++) {
		spawned(w);
		probed(w, PROBE_ACCEPT, true);
	}
}

static void
ring_app_is_up(unsigned workers)
{
	configure(workers, 0);
	for (worker_id w = 1; w <= workers; w++) {
		spawned(w);
		simple(EVENT_SPOKE, w);
		simple(EVENT_EPOLLSET, w);
		ck_assert_ptr_nonnull(find(ACTION_EPOLLSET_GIVE));
		ck_assert_ptr_null(find(ACTION_EPOLLSET_JOIN));
		gets_ready(w, READY_BY_CHANNEL);
		ck_assert_ptr_nonnull(find(ACTION_EPOLLSET_JOIN));
	}
}

START_TEST(connections_wait_where_workers_boot_and_go_to_the_ready_ones)
{
	configure(3, 0);
	ck_assert_str_eq(table(), "0.0 1.0 2.0");
	spawned(1);
	probed(1, PROBE_ACCEPT, true);
	ck_assert_ptr_nonnull(find(ACTION_STEER));
	ck_assert_str_eq(table(), "0.0");
}
END_TEST

/* Where the hold-off socket can't be opened, clients go on waiting at the seat of the last worker. */
START_TEST(first_worker_after_none_reads_the_seat_of_the_last_one)
{
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	exited(1, 0, 0);
	ck_assert_str_eq(table(), "0.1");
	configure(0, 2);
	exited(2, 0, 0);
	ck_assert_str_eq(table(), "held off");
	ck_assert_uint_eq(core->apps->slots_len, 0);
	configure(3, 3);
	ck_assert_uint_eq(find(ACTION_SPAWN)->slot, 0);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 1);
}
END_TEST

START_TEST(silent_program_is_ready_when_it_takes_a_connection)
{
	configure(1, 0);
	spawned(1);
	ck_assert_ptr_null(find(ACTION_PROBE)); /* it may say so itself */
	later(20 * MS);
	ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_ACCEPT);
	later(5 * SEC); /* being alive is not enough */
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STARTING);
	probed(1, PROBE_ACCEPT, true);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_READY);
}
END_TEST

START_TEST(program_that_takes_no_connection_is_not_ready_in_time)
{
	configure(1, 0);
	spawned(1);
	later(20 * MS);
	later(core_next_deadline(core) - now);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
	ck_assert_ptr_nonnull(strstr(core->apps->slots[0]->reason, "nor accepted a connection"));
}
END_TEST

START_TEST(einhorns_programs_that_acknowledge_are_waited_for)
{
	struct event ack = {.kind = EVENT_READY, .worker = 1, .ready = {.by = READY_BY_CHANNEL}};

	conf.compat = COMPAT_EINHORN;
	app_is_up(1); /* by accepting: whether it will acknowledge was not known */
	take(&ack);
	configure(1, 1);
	spawned(2);
	for (int i = 0; i < 5; i++) {
		later(SEC);
		ck_assert_ptr_null(find(ACTION_PROBE));
		ck_assert_int_eq(core->apps->slots[0]->next->state, WORKER_STARTING);
	}
	ack.worker = 2;
	take(&ack);
	ck_assert_int_eq(core->apps->slots[0]->current->id, 2);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_READY);
	configure(1, 2);
	exited(1, 0, SIGTERM);
	spawned(3);
	for (int i = 0; i < 10; i++)
		later(SEC);
	ck_assert_int_eq(core->apps->slots[0]->current->id, 2);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
}
END_TEST

START_TEST(replacement_is_tried_on_the_twin_and_gets_everything_at_one_instant)
{
	app_is_up(1);
	configure(1, 1);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 1);
	ck_assert(find(ACTION_SPAWN)->spawn.alone);
	spawned(2);
	ck_assert_str_eq(table(), "0.0");
	probed(2, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "0.1");
	ck_assert_int_eq(find(ACTION_WATCH)->watch.kind, WATCH_EMPTY);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	simple(EVENT_EMPTIED, 1);
	ck_assert_int_eq(find(ACTION_WATCH)->watch.kind, WATCH_QUIET);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	simple(EVENT_QUIET, 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(leading_out_is_bounded_by_stop_timeout)
{
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	later(3 * SEC);
	ck_assert(has_note(NOTE_STRANDED));
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
	later(500 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
}
END_TEST

START_TEST(a_drain_that_times_out_logs_what_it_was_waiting_for)
{
	static const char *const reasons[] = {"clients to send requests", "still in flight"};

	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	simple(EVENT_EMPTIED, 1);
	take(&(struct event){.kind = EVENT_QUIET, .worker = 1, .quiet.wait = WAIT_FOR_CLIENT});
	if (_i == 1)
		take(&(struct event){.kind = EVENT_QUIET, .worker = 1, .quiet.wait = WAIT_FOR_WORKER});
	ck_assert_int_eq(core_find_worker(core, 1)->step, LEAVE_QUIET);
	later(3 * SEC);
	ck_assert_ptr_nonnull(strstr(find(ACTION_NOTE)->text, reasons[_i]));
}
END_TEST

START_TEST(only_a_drain_without_a_unix_socket_is_advised_to_wait_longer)
{
	static const char *const addresses[] = {"tcp:*:80", ADDRESS_UNIX};
	static const char *const advice[] = {"raise stop_timeout", "set drain = self"};

	app_is_up(1);
	take(&(struct event){.kind = EVENT_LISTENS, .worker = 1, .listens.address = addresses[_i]});
	take(&(struct event){.kind = EVENT_STOP, .app = "web", .request = 9});
	simple(EVENT_EMPTIED, 1);
	ck_assert_int_eq(core_find_worker(core, 1)->step, LEAVE_QUIET);
	later(3 * SEC);
	ck_assert_ptr_nonnull(strstr(find(ACTION_NOTE)->text, advice[_i]));
	ck_assert_ptr_null(strstr(find(ACTION_NOTE)->text, advice[!_i]));
}
END_TEST

START_TEST(drain_self_needs_no_quiet)
{
	conf.drain = DRAIN_SELF;
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	simple(EVENT_EMPTIED, 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(dead_worker_is_followed_by_one_on_the_same_seat)
{
	app_is_up(2);
	exited(1, 0, SIGKILL);
	ck_assert_str_eq(table(), "1.0");
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0);
}
END_TEST

START_TEST(worker_that_dies_while_its_replacement_boots_has_a_successor_on_its_seat)
{
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	exited(1, 0, SIGKILL);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 2);
}
END_TEST

START_TEST(r10_r21_ring_joins_before_the_old_worker_is_cut)
{
	const struct action *join, *cut, *drain;

	ring_app_is_up(2);
	configure(2, 1);
	spawned(3);
	simple(EVENT_SPOKE, 3);
	simple(EVENT_EPOLLSET, 3);
	gets_ready(3, READY_BY_CHANNEL);
	join = find(ACTION_EPOLLSET_JOIN);
	cut = find(ACTION_EPOLLSET_CUT);
	drain = find(ACTION_DRAIN);
	ck_assert_uint_eq(join->worker, 3);
	ck_assert_uint_eq(cut->worker, 1);
	ck_assert_uint_eq(drain->worker, 1);
	ck_assert(join < cut && cut < drain);
	ck_assert_ptr_null(find(ACTION_WATCH)); /* its neighbours read what waits */
}
END_TEST

START_TEST(on_the_ring_nobody_is_ready_before_he_says_so)
{
	ring_app_is_up(2);
	exited(1, 0, SIGKILL);
	spawned(3);
	later(5 * SEC); /* alive, and slow: whoever is steered to now would take nothing */
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STARTING);
	ck_assert_str_eq(table(), "1.0");
	later(5 * SEC);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
}
END_TEST

START_TEST(last_worker_on_the_ring_empties_the_queue_itself)
{
	ring_app_is_up(1);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_str_eq(table(), "held off");
	ck_assert_int_eq(find(ACTION_WATCH)->watch.kind, WATCH_EMPTY);
	ck_assert_ptr_null(find(ACTION_EPOLLSET_CUT));
	simple(EVENT_EMPTIED, 1);
	ck_assert_ptr_nonnull(find(ACTION_EPOLLSET_CUT));
	ck_assert_ptr_nonnull(find(ACTION_DRAIN));
}
END_TEST

START_TEST(queue_that_never_gets_shorter_is_stalled_and_gone_round)
{
	app_is_up(3);
	for (unsigned i = 1; i <= 3; i++) {
		look((unsigned[]){i, 0, 0}, 3);
		ck_assert_str_eq(table(), "0.0 1.0 2.0");
	}
	look((unsigned[]){4, 0, 0}, 3);
	ck_assert_str_eq(table(), "1.0 2.0");
	ck_assert(!has_note(NOTE_STALLED)); /* it may be short */
	ck_assert_ptr_null(find(ACTION_PROBE)); /* its clients are the test */
	/* R4: given to the others only a look after it was steered away. */
	ck_assert_ptr_null(find(ACTION_REDISTRIBUTE));
	look((unsigned[]){4, 0, 0}, 3);
	ck_assert_int_eq(find(ACTION_REDISTRIBUTE)->slot, 0);
	look((unsigned[]){0, 0, 0}, 3);
	ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_ACCEPT);
	probed(1, PROBE_ACCEPT, true);
	ck_assert(!has_note(NOTE_RECOVERED));
	ck_assert_str_eq(table(), "0.0 1.0 2.0");
	ck_assert_uint_eq(core->apps->slots[0]->stalls, 1);
}
END_TEST

START_TEST(stalls_are_told_when_they_last_with_the_count_of_short_ones)
{
	const struct action *note;

	app_is_up(3);
	for (int stall = 0; stall < 3; stall++) {
		for (unsigned i = 0; i < 6; i++)
			look((unsigned[]){4, 0, 0}, 3);
		ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STALLED);
		if (stall < 2)
			probed(1, PROBE_ACCEPT, true);
	}
	later(CORE_STALL_LONG_MS * MS);
	ck_assert(has_note(NOTE_STALLED));
	for (note = actions.items; note->kind != ACTION_NOTE; note++)
		;
	ck_assert_ptr_nonnull(strstr(note->text, "(after 2 shorter stalls)"));
	probed(1, PROBE_ACCEPT, true);
	ck_assert(has_note(NOTE_RECOVERED));
}
END_TEST

START_TEST(queue_that_gets_shorter_is_not_stalled)
{
	app_is_up(2);
	for (unsigned i = 0; i < 100; i++) {
		look((unsigned[]){i % 3 == 2 ? 1 : 5 + i % 3, 0}, 2);
		ck_assert_str_eq(table(), "0.0 1.0");
	}
}
END_TEST

static void
stand_still(const unsigned *lens, unsigned n)
{
	for (unsigned i = 0; i < 6; i++)
		look(lens, n);
}

START_TEST(r7_busy_workers_keep_their_queues_and_the_shortest_get_new_clients)
{
	app_is_up(3);
	stand_still((unsigned[]){3, 4, 3}, 3);
	ck_assert_str_eq(table(), "0.0 2.0");
	ck_assert_ptr_null(find(ACTION_REDISTRIBUTE));
	look((unsigned[]){3, 2, 3}, 3);
	ck_assert_str_eq(table(), "1.0");
}
END_TEST

START_TEST(free_worker_gets_the_queue_that_has_stood_still_for_longest)
{
	app_is_up(3);
	stand_still((unsigned[]){5, 2, 1}, 3);
	look((unsigned[]){4, 2, 0}, 3);
	ck_assert_ptr_null(find(ACTION_REDISTRIBUTE));
	probed(3, PROBE_ACCEPT, true);
	look((unsigned[]){4, 2, 0}, 3);
	ck_assert_uint_eq(count(ACTION_REDISTRIBUTE), 1);
	ck_assert_int_eq(find(ACTION_REDISTRIBUTE)->slot, 1);
}
END_TEST

START_TEST(worker_is_passed_over_once_one_queue_would_have_served_its_clients)
{
	app_is_up(2);
	stand_still((unsigned[]){1, 3}, 2);
	for (unsigned i = 0; i < 8; i++) {
		ck_assert_str_eq(table(), "0.0");
		look((unsigned[]){1, 2}, 2);
		look((unsigned[]){1, 3}, 2);
	}
	ck_assert_str_eq(table(), "1.0");
	ck_assert_int_eq(find(ACTION_REDISTRIBUTE)->slot, 0);
	look((unsigned[]){0, 3}, 2);
	ck_assert_str_eq(table(), "0.0");
}
END_TEST

START_TEST(long_stall_attracts_no_clients_while_another_worker_is_briefly_busy)
{
	app_is_up(2);
	stand_still((unsigned[]){1, 0}, 2);
	later(SEC);
	stand_still((unsigned[]){1, 2}, 2);
	ck_assert_str_eq(table(), "1.0");
	/* Clients that cannot be moved would never get away from it. */
	core->apps->generation->moves_queues = false;
	look((unsigned[]){1, 50}, 2);
	ck_assert_str_eq(table(), "1.0");
}
END_TEST

START_TEST(delayed_worker_with_a_queue_does_not_get_all_clients)
{
	conf.drain_delay_ms = 10000;
	app_is_up(3);
	take(&(struct event){.kind = EVENT_SCALE, .app = "web", .scale.workers = 2});
	stand_still((unsigned[]){2, 2, 0}, 3);
	ck_assert_str_eq(table(), "2.0");
	look((unsigned[]){2, 2, 1}, 3);
	ck_assert_str_eq(table(), "0.0 1.0");
}
END_TEST

START_TEST(moving_queue_extends_a_reload_but_not_a_stop)
{
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	look((unsigned[]){9}, 1);
	for (unsigned len = 8; len > 3; len--) {
		later(SEC);
		ck_assert_ptr_null(find(ACTION_SIGNAL));
		look(&len, 1);
	}
	shut_down(SHUTDOWN_GRACEFUL);
	later(SEC);
	look((unsigned[]){3}, 1);
	later(SEC);
	ck_assert_int_eq(core_find_worker(core, 1)->step, LEAVE_SIGNALLED);
}
END_TEST

START_TEST(r9_stranded_connection_is_kicked_to_one_neighbour_after_the_other)
{
	worker_id first;

	ring_app_is_up(3);
	look((unsigned[]){1, 0, 0}, 3);
	ck_assert_ptr_null(find(ACTION_KICK));
	look((unsigned[]){1, 0, 0}, 3);
	ck_assert_int_eq(find(ACTION_KICK)->slot, 0);
	first = find(ACTION_KICK)->worker;
	look((unsigned[]){1, 0, 0}, 3);
	ck_assert_uint_ne(find(ACTION_KICK)->worker, first);
}
END_TEST

START_TEST(sticky_stranded_connections_are_their_own_slots)
{
	conf.balance = BALANCE_STICKY;
	ring_app_is_up(3);
	for (unsigned i = 0; i < 10; i++) {
		look((unsigned[]){0, 1, 0}, 3);
		if (i == 0)
			continue;
		ck_assert_int_eq(find(ACTION_KICK)->slot, 1);
		ck_assert_uint_eq(find(ACTION_KICK)->worker, core->apps->slots[1]->current->id);
	}
	exited(2, 0, SIGKILL);
	look((unsigned[]){0, 1, 0}, 3);
	ck_assert_ptr_null(find(ACTION_KICK));
}
END_TEST

START_TEST(sticky_clients_stay_with_their_slots)
{
	conf.balance = BALANCE_STICKY;
	app_is_up(3);
	exited(2, 0, SIGKILL);
	ck_assert_str_eq(table(), "0.0 1.0 2.0");
	for (unsigned i = 0; i < 10; i++)
		look((unsigned[]){9, 0, 0}, 3);
	ck_assert_str_eq(table(), "0.0 1.0 2.0");
}
END_TEST

START_TEST(watchdog_aborts_what_stays_stalled)
{
	conf.watchdog_ms = 1000;
	app_is_up(2);
	for (unsigned i = 0; i < 6; i++)
		look((unsigned[]){3, 0}, 2);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STALLED);
	later(SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0); /* what waits there needs a reader */
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_WATCHDOG);
	later(500 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
}
END_TEST

START_TEST(p7_worker_that_answers_no_ping_is_aborted)
{
	conf.watchdog_ms = 1000;
	ring_app_is_up(2);
	later(501 * MS);
	ck_assert_ptr_nonnull(find(ACTION_PING));
	simple(EVENT_ALIVE, 1);
	later(501 * MS);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_READY);
	ck_assert_int_eq(core->apps->slots[1]->current->state, WORKER_STALLED);
	later(500 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_int_eq(core->apps->slots[1]->leaving->cause, CAUSE_WATCHDOG);
}
END_TEST

/* In steps, so that nobody takes it for a standstill. Nothing may come of it. */
static void
quietly(unsigned seconds)
{
	for (unsigned i = 0; i < seconds; i++) {
		later(SEC);
		ck_assert_ptr_null(find(ACTION_SIGNAL));
	}
}

static void
says_alive(worker_id w)
{
	struct event ev = {.kind = EVENT_ALIVE, .worker = w, .alive = {.unasked = true}};

	take(&ev);
}

static const struct worker *
slot_worker(unsigned slot)
{
	return core->apps->slots[slot]->current;
}

START_TEST(silence_of_one_that_says_watchdog_is_aborted_when_its_time_is_over)
{
	conf.watchdog_ms = 1000;
	app_is_up(2);
	says_alive(1);
	for (unsigned i = 0; i < 4; i++) {
		later(950 * MS);
		ck_assert_ptr_null(find(ACTION_SIGNAL));
		says_alive(1);
	}
	later(999 * MS);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_READY);
	later(1 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_WATCHDOG);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	exited(1, 0, SIGABRT);
	/* The other one never said a word, and nobody waits for it. */
	quietly(60);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_READY);
}
END_TEST

START_TEST(one_that_says_watchdog_is_not_pinged)
{
	conf.watchdog_ms = 1000;
	ring_app_is_up(2);
	says_alive(1);
	for (unsigned i = 0; i < 6; i++) {
		later(400 * MS);
		says_alive(1);
		simple(EVENT_ALIVE, 2);
		for (size_t k = 0; k < actions.len; k++)
			ck_assert(actions.items[k].kind != ACTION_PING ||
			          actions.items[k].worker == 2);
	}
	ck_assert_int_eq(slot_worker(0)->state, WORKER_READY);
	ck_assert_int_eq(slot_worker(1)->state, WORKER_READY);
}
END_TEST

START_TEST(a_word_before_ready_counts_from_ready_on)
{
	conf.watchdog_ms = 1000;
	conf.ready = READY_NOTIFY;
	configure(1, 0);
	spawned(1);
	says_alive(1);
	quietly(5);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STARTING);
	gets_ready(1, READY_BY_NOTIFY);
	later(999 * MS);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_READY);
	later(1 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
}
END_TEST

static void
sets_interval(worker_id w, uint64_t us)
{
	struct event ev = {.kind = EVENT_INTERVAL, .worker = w, .interval = {.us = us}};

	take(&ev);
}

START_TEST(interval_is_the_workers_own)
{
	app_is_up(2);
	says_alive(1);
	quietly(60); /* watchdog = 0: nobody waits */
	sets_interval(1, 2 * SEC);
	quietly(1);
	later(999 * MS);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	sets_interval(1, 3 * SEC); /* which is a word, too */
	quietly(2);
	later(999 * MS);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	sets_interval(1, 0);
	quietly(60);
	sets_interval(1, UINT64_MAX);
	quietly(60);
	sets_interval(1, 10 * MS);
	later(10 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
}
END_TEST

START_TEST(silence_is_noticed_while_the_queue_stalls_it)
{
	conf.watchdog_ms = 60000;
	app_is_up(2);
	sets_interval(1, 5 * SEC);
	quietly(4);
	for (unsigned i = 0; i < 6; i++)
		look((unsigned[]){3, 0}, 2);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	says_alive(1); /* its timer thread lives, its accepting one does not: stalled it stays */
	quietly(4);
	says_alive(1);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	quietly(4);
	later(999 * MS);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	later(1 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_WATCHDOG);
}
END_TEST

START_TEST(m4_standstill_of_the_master_is_nobodys_silence)
{
	conf.watchdog_ms = 1000;
	app_is_up(2);
	says_alive(1);
	now += 100 * SEC;
	simple(EVENT_TIME, 0);
	ck_assert(has_note(NOTE_LATE));
	for (unsigned i = 0; i < 6; i++)
		look((unsigned[]){3, 0}, 2);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	later(993 * MS);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	later(1 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
}
END_TEST

START_TEST(trigger_aborts_at_once_whatever_the_worker_does)
{
	conf.ready = READY_NOTIFY;
	conf.drain = DRAIN_QUIET;
	conf.abort_timeout_ms = 0;
	configure(2, 0);
	spawned(1);
	spawned(2);
	gets_ready(1, READY_BY_NOTIFY);
	simple(EVENT_TRIGGER, 2); /* starting */
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
	ck_assert_int_eq(core->apps->slots[1]->leaving->cause, CAUSE_WATCHDOG);
	exited(2, 0, SIGKILL);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_BACKOFF);
	simple(EVENT_TRIGGER, 1); /* ready */
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGKILL);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_WATCHDOG);
	simple(EVENT_TRIGGER, 1); /* ends anyway */
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	ck_assert(has_note(NOTE_IGNORED));
}
END_TEST

START_TEST(trigger_while_draining_ends_the_waiting)
{
	conf.drain = DRAIN_QUIET;
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	ck_assert_int_eq(core->apps->slots[0]->leaving->state, WORKER_DRAINING);
	simple(EVENT_TRIGGER, 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_int_eq(find(ACTION_WATCH)->watch.kind, WATCH_NONE);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_RELOAD);
}
END_TEST

static void
reports_blocked(worker_id w, bool is_blocked)
{
	take(&(struct event){.kind = EVENT_BLOCKED, .worker = w, .blocked = {is_blocked}});
}

START_TEST(blocked_worker_is_stalled_until_it_reports_otherwise_or_falls_silent)
{
	app_is_up(2);
	reports_blocked(1, true);
	ck_assert(has_note(NOTE_STALLED));
	ck_assert_ptr_null(find(ACTION_PROBE));
	ck_assert_str_eq(table(), "1.0");
	for (int i = 0; i < 10; i++) {
		later(SEC);
		ck_assert(!has_note(NOTE_STALLED));
		reports_blocked(1, true);
		ck_assert_uint_eq(actions.len, 0);
	}
	reports_blocked(1, false);
	ck_assert(has_note(NOTE_RECOVERED));
	ck_assert_str_eq(table(), "0.0 1.0");
	ck_assert_uint_eq(core_next_deadline(core), CORE_NO_DEADLINE);
	reports_blocked(1, true);
	for (int i = 0; i < 5; i++) {
		ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
		later(SEC);
	}
	ck_assert_int_eq(slot_worker(0)->state, WORKER_READY);
}
END_TEST

START_TEST(blocked_worker_still_gets_health_checks_and_is_aborted_by_the_watchdog)
{
	conf.probe_path = (char *)"/healthz";
	conf.watchdog_ms = 2000;
	app_is_up(1);
	reports_blocked(1, true);
	later(SEC);
	ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_HEALTH);
	probed(1, PROBE_HEALTH, false);
	ck_assert(has_note(NOTE_PROBE_FAILED));
	later(SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_str_eq(
	    core->apps->slots[0]->leaving->reason, "event loop blocked for 2.0s (watchdog)");
}
END_TEST

START_TEST(attached_worker_outlasts_the_watchdog_and_health_checks)
{
	struct event ev = {.kind = EVENT_ATTACHED, .worker = 1, .attached.is_attached = true};

	conf.probe_path = (char *)"/healthz";
	conf.watchdog_ms = 2000;
	app_is_up(1);
	says_alive(1);
	take(&ev);
	for (unsigned i = 0; i < 10; i++) {
		reports_blocked(1, true);
		later(SEC);
		ck_assert_ptr_null(find(ACTION_SIGNAL));
		probed(1, PROBE_HEALTH, false);
		ck_assert_ptr_null(find(ACTION_SPAWN));
	}
	ev.attached.is_attached = false;
	take(&ev);
	later(SEC);
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	reports_blocked(1, true);
	later(SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
}
END_TEST

START_TEST(failing_probe_replaces_the_worker_gracefully)
{
	conf.probe_path = (char *)"/healthz";
	app_is_up(1);
	later(SEC);
	ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_HEALTH);
	probed(1, PROBE_HEALTH, false);
	ck_assert(has_note(NOTE_PROBE_FAILED));
	later(SEC);
	probed(1, PROBE_HEALTH, false);
	later(0);
	ck_assert_ptr_nonnull(find(ACTION_SPAWN));
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_READY);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_PROBE);
}
END_TEST

START_TEST(only_clients_ahead_of_a_health_check_postpone_its_timeout)
{
	uint64_t due_us;

	conf.probe_path = (char *)"/healthz";
	app_is_up(1);
	look((unsigned[]){1}, 1);
	later(SEC);
	look((unsigned[]){5}, 1);
	look((unsigned[]){4}, 1);
	due_us = now + conf.probe_timeout_ms * MS;
	look((unsigned[]){2}, 1);
	ck_assert_uint_eq(health_deadline_us(slot_worker(0)), due_us);
	/* Responses to other requests do so only within a limit. */
	for (int i = 0; i < 20; i++) {
		later(200 * MS);
		reports_blocked(1, false);
	}
	ck_assert_uint_eq(
	    health_deadline_us(slot_worker(0)), due_us + 3 * conf.probe_timeout_ms * MS);
}
END_TEST

START_TEST(moved_health_check_fails_only_once_a_stall_outlasts_probe_timeout)
{
	const struct event moved = {
	    .kind = EVENT_PROBED, .worker = 1, .probed = {.kind = PROBE_HEALTH, .was_moved = true}};

	conf.probe_path = (char *)"/healthz";
	conf.probe_timeout_ms = 1500;
	app_is_up(2);
	later(SEC);
	stand_still((unsigned[]){1, 0}, 2);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	ck_assert_ptr_null(find(ACTION_REDISTRIBUTE));
	later(SEC);
	look((unsigned[]){1, 0}, 2);
	ck_assert_ptr_nonnull(find(ACTION_REDISTRIBUTE));
	take(&moved);
	ck_assert(!has_note(NOTE_PROBE_FAILED));
	for (unsigned i = 0; i < conf.probe_failures; i++) {
		later(SEC);
		ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_HEALTH);
		take(&moved);
		ck_assert(has_note(NOTE_PROBE_FAILED));
	}
	later(0);
	spawned(3);
	probed(3, PROBE_ACCEPT, true);
	ck_assert_int_eq(core->apps->slots[0]->leaving->cause, CAUSE_PROBE);
}
END_TEST

START_TEST(nobody_serves_and_the_next_start_is_far)
{
	conf.restart_delay_max_ms = 5000;
	conf.restart_delay_ms = 2000;
	configure(1, 0);
	spawned(1);
	exited(1, 1, 0);
	ck_assert_str_eq(table(), "held off");
	ck_assert(has_note(NOTE_HELD_OFF));
	later(core_next_deadline(core) - now);
	spawned(2);
	ck_assert_str_eq(table(), "held off"); /* until somebody is ready */
	probed(2, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "0.0");
}
END_TEST

START_TEST(nobody_is_held_off_from_a_program_without_an_address)
{
	conf.listen_len = 0;
	conf.restart_delay_ms = conf.restart_delay_max_ms = 5000;
	configure(1, 0);
	spawned(1);
	exited(1, 1, 0);
	ck_assert(!has_note(NOTE_HELD_OFF));
}
END_TEST

START_TEST(nobody_serves_and_the_queue_is_half_full)
{
	configure(2, 0);
	spawned(1);
	look((unsigned[]){64, 0}, 2);
	ck_assert_str_eq(table(), "0.0 1.0");
	look((unsigned[]){65, 0}, 2);
	ck_assert_str_eq(table(), "held off");
}
END_TEST

START_TEST(r24_stop_refuses_first_then_empties_then_signals)
{
	app_is_up(2);
	shut_down(SHUTDOWN_GRACEFUL);
	ck_assert_str_eq(table(), "held off");
	ck_assert_ptr_null(find(ACTION_SIGNAL));
	simple(EVENT_EMPTIED, 1);
	simple(EVENT_QUIET, 1);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

START_TEST(drained_slot_rests_until_it_is_resumed)
{
	struct event ev = {.kind = EVENT_DRAIN, .app = "web", .request = 7};

	app_is_up(2);
	ev.drain.slot = 1;
	take(&ev);
	ck_assert_str_eq(table(), "0.0");
	ck_assert_ptr_null(find(ACTION_REPLY));
	simple(EVENT_EMPTIED, 2);
	simple(EVENT_QUIET, 2);
	exited(2, 0, 0);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_RESTING);
	ev.kind = EVENT_RESUME;
	ev.request = 8;
	take(&ev);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 1);
}
END_TEST

static void
scale_to(unsigned workers)
{
	struct event ev = {.kind = EVENT_SCALE, .app = "web"};

	ev.scale.workers = workers;
	take(&ev);
}

START_TEST(slot_that_comes_back_before_its_old_worker_has_ended_gets_a_new_one)
{
	app_is_up(2);
	scale_to(1);
	ck_assert_int_eq(core->apps->slots[1]->state, SLOT_RESTING);
	scale_to(2);
	ck_assert_int_eq(find(ACTION_SPAWN)->slot, 1);
	ck_assert_uint_eq(core->apps->target_len, 2);
}
END_TEST

/* Slot 1 rests and is there as long as the worker of slot 2 leaves. */
START_TEST(slot_that_was_scaled_away_is_not_drained_when_it_comes_back)
{
	struct event ev = {.kind = EVENT_DRAIN, .app = "web", .drain.slot = 1};

	app_is_up(3);
	take(&ev);
	simple(EVENT_EMPTIED, 2);
	simple(EVENT_QUIET, 2);
	exited(2, 0, 0);
	scale_to(1);
	ck_assert_uint_eq(core->apps->slots_len, 3);
	scale_to(3);
	ck_assert_uint_eq(count(ACTION_SPAWN), 2);
	ck_assert(!core->apps->slots[1]->drained);
}
END_TEST

START_TEST(drained_apps_keep_their_connections_waiting_and_a_reload_brings_them_back)
{
	struct event ev = {.kind = EVENT_DRAIN, .app = NULL, .request = 7};

	app_is_up(1);
	ev.drain.slot = -1;
	take(&ev);
	ck_assert_str_eq(table(), "0.1"); /* nobody reads there, but it will be read */
	simple(EVENT_EMPTIED, 1);
	simple(EVENT_QUIET, 1);
	exited(1, 0, 0);
	ck_assert_uint_eq(find(ACTION_REPLY)->reply.request, 7);
	configure(1, 1);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 1);
}
END_TEST

START_TEST(drained_slots_get_workers_again_though_the_reload_fails)
{
	struct event ev = {.kind = EVENT_DRAIN, .app = "web", .drain.slot = -1};

	app_is_up(3);
	take(&ev);
	for (worker_id w = 1; w <= 3; w++) {
		simple(EVENT_EMPTIED, w);
		simple(EVENT_QUIET, w);
		exited(w, 0, 0);
	}
	configure(3, 1);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
	spawned(4);
	exited(4, 1, 0);
	ck_assert(has_note(NOTE_ROLLOUT_FAILED));
	ck_assert_uint_eq(count(ACTION_SPAWN), 3);
	ck_assert_uint_eq(find(ACTION_SPAWN)->generation, 1);
}
END_TEST

/* No client waits for the worker, and the worker does not use its channel: only its CPU time shows
 * that it hangs. */
START_TEST(worker_that_computes_for_ever_is_replaced)
{
	conf.watchdog_ms = 2000;
	configure(1, 0);
	spawned(1);
	probed(1, PROBE_ACCEPT, true);
	ck_assert_uint_eq(find(ACTION_BUSY)->busy.ms, 1001);
	simple(EVENT_BUSY, 1);
	ck_assert_int_eq(find(ACTION_PROBE)->probe.kind, PROBE_ACCEPT);
	probed(1, PROBE_ACCEPT, true); /* it is busy, and well */
	ck_assert_ptr_nonnull(find(ACTION_BUSY));
	simple(EVENT_BUSY, 1);
	later(CORE_STALL_LONG_MS * MS);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STALLED);
	later(2 * SEC);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGABRT);
	ck_assert_uint_eq(count(ACTION_SPAWN), 1);
}
END_TEST

/* A program that serves one client at a time accepts no connection meanwhile, so the only worker
 * gets a whole second. */
START_TEST(only_worker_is_stalled_after_a_second)
{
	struct queue_sample q = {.slot = 0, .seat = 0, .len = 2, .limit = 100};
	struct event ev = {.kind = EVENT_QUEUES, .app = "web", .queues = {&q, 1}};

	configure(1, 0);
	spawned(1);
	probed(1, PROBE_ACCEPT, true);
	for (unsigned ms = 0; ms < CORE_STALL_LONG_MS; ms += 100, now += 100 * MS) {
		take(&ev);
		ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_READY);
	}
	take(&ev);
	ck_assert_int_eq(core->apps->slots[0]->current->state, WORKER_STALLED);
	ck_assert_str_eq(table(), "0.0");
}
END_TEST

START_TEST(queue_of_a_starting_worker_is_moved_only_if_it_may_hold_clients)
{
	app_is_up(2);
	later(60 * SEC);
	exited(1, 0, SIGKILL);
	spawned(3);
	look((unsigned[]){1, 0}, 2);
	simple(EVENT_LISTENS, 3);
	ck_assert_int_eq(core_find_worker(core, 3)->state, WORKER_STARTING);
	look((unsigned[]){1, 0}, 2);
	ck_assert_ptr_nonnull(find(ACTION_REDISTRIBUTE));
	look((unsigned[]){0, 0}, 2);
	for (int i = 0; i < 40; i++) {
		look((unsigned[]){1, 0}, 2);
		ck_assert_ptr_null(find(ACTION_REDISTRIBUTE));
	}
}
END_TEST

START_TEST(new_worker_keeps_its_own_connections_while_an_old_one_serves)
{
	app_is_up(2);
	configure(2, 1);
	spawned(3);
	ck_assert(steer_keeps_own(core_find_worker(core, 3)));
	probed(3, PROBE_ACCEPT, true);
	ck_assert(steer_keeps_own(core_find_worker(core, 3)));
	ck_assert(!steer_keeps_own(core_find_worker(core, 2)));
	exited(1, 0, 0);
	spawned(4);
	probed(4, PROBE_ACCEPT, true);
	ck_assert(!steer_keeps_own(core_find_worker(core, 3)));
}
END_TEST

START_TEST(paused_slot_starts_for_connections_that_wait_and_gets_no_others)
{
	conf.crash_burst = 0;
	app_is_up(2);
	exited(1, 0, SIGKILL);
	ck_assert_int_eq(core->apps->slots[0]->state, SLOT_BACKOFF);
	look((unsigned[]){0, 0}, 2);
	look((unsigned[]){1, 0}, 2);
	look((unsigned[]){1, 0}, 2);
	ck_assert_ptr_nonnull(find(ACTION_REDISTRIBUTE)); /* the others may get them */
	ck_assert_ptr_null(find(ACTION_SPAWN));
	look((unsigned[]){1, 0}, 2);
	ck_assert_uint_eq(find(ACTION_SPAWN)->seat, 0);
	spawned(3);
	probed(3, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "1.0");
	/* Once in each pause. */
	exited(3, 0, SIGKILL);
	for (unsigned i = 0; i < 10; i++) {
		look((unsigned[]){1, 0}, 2);
		ck_assert_ptr_null(find(ACTION_SPAWN));
	}
	ck_assert_uint_gt(core->apps->slots[0]->timer.due_us, now + 600 * MS);
	later(core->apps->slots[0]->timer.due_us - now);
	spawned(4);
	probed(4, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "0.0 1.0");
}
END_TEST

START_TEST(worker_that_started_early_gets_its_share_when_the_pause_is_over)
{
	conf.crash_burst = 0;
	app_is_up(2);
	exited(1, 0, SIGKILL);
	for (unsigned i = 0; i < 3; i++)
		look((unsigned[]){1, 0}, 2);
	spawned(3);
	probed(3, PROBE_ACCEPT, true);
	ck_assert_str_eq(table(), "1.0");
	later(600 * MS);
	ck_assert_str_eq(table(), "0.0 1.0");
}
END_TEST

START_TEST(pause_is_kept_where_no_other_slot_serves)
{
	conf.crash_burst = 0;
	app_is_up(1);
	exited(1, 0, SIGKILL);
	for (unsigned i = 0; i < 10; i++) {
		look((unsigned[]){1}, 1);
		ck_assert_ptr_null(find(ACTION_SPAWN));
	}
}
END_TEST

START_TEST(m4_standstill_of_the_master_cuts_no_request_short)
{
	app_is_up(1);
	configure(1, 1);
	spawned(2);
	probed(2, PROBE_ACCEPT, true);
	now += 100 * SEC;
	simple(EVENT_TIME, 0);
	ck_assert(has_note(NOTE_LATE));
	simple(EVENT_EMPTIED, 1);
	quietly(1); /* requests are inside, and stop_timeout is 3 s */
	later(500 * MS);
	ck_assert_int_eq(find(ACTION_SIGNAL)->signal.signal, SIGTERM);
}
END_TEST

/* Worker 2 begins to stall `from` looks after worker 1. When both look stalled, both are forgiven. */
static void
stall_one_after_the_other(unsigned from)
{
	const struct action *given;

	app_is_up(2);
	for (unsigned i = 0; i < 40; i++) {
		look((unsigned[]){3, i < from ? 0 : 3}, 2);
		given = find(ACTION_REDISTRIBUTE);
		ck_assert(!given || given->slot != 0 || !strstr(table(), "0.0"));
	}
}

START_TEST(queue_of_a_worker_that_is_forgiven_is_not_given_away)
{
	for (unsigned from = 0; from < 30; from++) {
		stall_one_after_the_other(from);
		teardown();
		actions = (struct action_list){0};
		setup();
	}
}
END_TEST

START_TEST(stalled_worker_that_cannot_be_tested_gets_connections_again)
{
	struct event ev = {.kind = EVENT_PROBED, .worker = 1};

	app_is_up(2);
	for (unsigned i = 0; i < 6; i++)
		look((unsigned[]){3, 0}, 2);
	ck_assert_int_eq(slot_worker(0)->state, WORKER_STALLED);
	ev.probed.kind = PROBE_ACCEPT;
	ev.probed.unknown = true;
	ev.probed.what = "out of memory";
	take(&ev);
	ck_assert_str_eq(table(), "0.0 1.0");
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, stalled_worker_that_cannot_be_tested_gets_connections_again);
	tcase_add_test(t, queue_of_a_worker_that_is_forgiven_is_not_given_away);
	tcase_add_test(t, m4_standstill_of_the_master_cuts_no_request_short);
	tcase_add_test(t, connections_wait_where_workers_boot_and_go_to_the_ready_ones);
	tcase_add_test(t, first_worker_after_none_reads_the_seat_of_the_last_one);
	tcase_add_test(t, silent_program_is_ready_when_it_takes_a_connection);
	tcase_add_test(t, program_that_takes_no_connection_is_not_ready_in_time);
	tcase_add_test(t, einhorns_programs_that_acknowledge_are_waited_for);
	tcase_add_test(t, replacement_is_tried_on_the_twin_and_gets_everything_at_one_instant);
	tcase_add_test(t, leading_out_is_bounded_by_stop_timeout);
	tcase_add_loop_test(t, a_drain_that_times_out_logs_what_it_was_waiting_for, 0, 2);
	tcase_add_loop_test(t, only_a_drain_without_a_unix_socket_is_advised_to_wait_longer, 0, 2);
	tcase_add_test(t, drain_self_needs_no_quiet);
	tcase_add_test(t, dead_worker_is_followed_by_one_on_the_same_seat);
	tcase_add_test(t, worker_that_dies_while_its_replacement_boots_has_a_successor_on_its_seat);
	tcase_add_test(t, r10_r21_ring_joins_before_the_old_worker_is_cut);
	tcase_add_test(t, on_the_ring_nobody_is_ready_before_he_says_so);
	tcase_add_test(t, last_worker_on_the_ring_empties_the_queue_itself);
	tcase_add_test(t, queue_that_never_gets_shorter_is_stalled_and_gone_round);
	tcase_add_test(t, stalls_are_told_when_they_last_with_the_count_of_short_ones);
	tcase_add_test(t, queue_that_gets_shorter_is_not_stalled);
	tcase_add_test(t, r7_busy_workers_keep_their_queues_and_the_shortest_get_new_clients);
	tcase_add_test(t, free_worker_gets_the_queue_that_has_stood_still_for_longest);
	tcase_add_test(t, worker_is_passed_over_once_one_queue_would_have_served_its_clients);
	tcase_add_test(t, long_stall_attracts_no_clients_while_another_worker_is_briefly_busy);
	tcase_add_test(t, delayed_worker_with_a_queue_does_not_get_all_clients);
	tcase_add_test(t, moving_queue_extends_a_reload_but_not_a_stop);
	tcase_add_test(t, r9_stranded_connection_is_kicked_to_one_neighbour_after_the_other);
	tcase_add_test(t, queue_of_a_starting_worker_is_moved_only_if_it_may_hold_clients);
	tcase_add_test(t, new_worker_keeps_its_own_connections_while_an_old_one_serves);
	tcase_add_test(t, sticky_stranded_connections_are_their_own_slots);
	tcase_add_test(t, sticky_clients_stay_with_their_slots);
	tcase_add_test(t, watchdog_aborts_what_stays_stalled);
	tcase_add_test(t, p7_worker_that_answers_no_ping_is_aborted);
	tcase_add_test(t, silence_of_one_that_says_watchdog_is_aborted_when_its_time_is_over);
	tcase_add_test(t, attached_worker_outlasts_the_watchdog_and_health_checks);
	tcase_add_test(t, one_that_says_watchdog_is_not_pinged);
	tcase_add_test(t, a_word_before_ready_counts_from_ready_on);
	tcase_add_test(t, interval_is_the_workers_own);
	tcase_add_test(t, silence_is_noticed_while_the_queue_stalls_it);
	tcase_add_test(t, m4_standstill_of_the_master_is_nobodys_silence);
	tcase_add_test(t, trigger_aborts_at_once_whatever_the_worker_does);
	tcase_add_test(t, trigger_while_draining_ends_the_waiting);
	tcase_add_test(t, blocked_worker_is_stalled_until_it_reports_otherwise_or_falls_silent);
	tcase_add_test(t, blocked_worker_still_gets_health_checks_and_is_aborted_by_the_watchdog);
	tcase_add_test(t, failing_probe_replaces_the_worker_gracefully);
	tcase_add_test(t, only_clients_ahead_of_a_health_check_postpone_its_timeout);
	tcase_add_test(t, moved_health_check_fails_only_once_a_stall_outlasts_probe_timeout);
	tcase_add_test(t, nobody_serves_and_the_next_start_is_far);
	tcase_add_test(t, nobody_is_held_off_from_a_program_without_an_address);
	tcase_add_test(t, nobody_serves_and_the_queue_is_half_full);
	tcase_add_test(t, r24_stop_refuses_first_then_empties_then_signals);
	tcase_add_test(t, drained_slot_rests_until_it_is_resumed);
	tcase_add_test(t, slot_that_comes_back_before_its_old_worker_has_ended_gets_a_new_one);
	tcase_add_test(t, slot_that_was_scaled_away_is_not_drained_when_it_comes_back);
	tcase_add_test(t, drained_apps_keep_their_connections_waiting_and_a_reload_brings_them_back);
	tcase_add_test(t, drained_slots_get_workers_again_though_the_reload_fails);
	tcase_add_test(t, worker_that_computes_for_ever_is_replaced);
	tcase_add_test(t, only_worker_is_stalled_after_a_second);
	tcase_add_test(t, paused_slot_starts_for_connections_that_wait_and_gets_no_others);
	tcase_add_test(t, worker_that_started_early_gets_its_share_when_the_pause_is_over);
	tcase_add_test(t, pause_is_kept_where_no_other_slot_serves);
}

int
main(void)
{
	return run_suite("core steering", setup, teardown, add_tests);
}
