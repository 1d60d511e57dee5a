/*
 * check_chan: channels: order, room, closing, selecting, waits that end early, and threads on both
 * sides. The stress test repeats from a seed as far as the scheduler of the machine lets it.
 */
#include <check.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "run_suite.h"
#include "task_support.h"

static struct brood_chan *chan, *other;

static void
set_up(void)
{
	open_loop();
	chan = other = NULL;
}

static void
tear_down(void)
{
	close_loop();
	brood_chan_free(chan);
	brood_chan_free(other);
	ck_assert_uint_eq(n_raised, 0);
}

static struct brood_chan *
new_chan(size_t n)
{
	struct brood_chan *ch = brood_chan_new(n);

	ck_assert_ptr_nonnull(ch);
	return ch;
}

static void *
number(intptr_t n)
{
	return (void *)n;
}

static void
go(brood_task_fn *fn, void *arg)
{
	struct brood_task *t = brood_go(loop, 0, fn, arg);

	ck_assert_ptr_nonnull(t);
	brood_detach(t);
}

static void
check_recv(struct brood_chan *ch, intptr_t wanted)
{
	void *value = NULL;

	ck_assert_int_eq(brood_chan_recv(ch, &value), 0);
	ck_assert_int_eq((intptr_t)value, wanted);
}

/* --- without waiting ------------------------------------------------------------------------- */

START_TEST(values_come_out_in_their_order)
{
	chan = new_chan(3);
	for (int round = 0; round < 5; round++) {
		for (int i = 0; i < 3; i++)
			ck_assert_int_eq(brood_chan_send(chan, number(i)), 0);
		ck_assert_int_eq(brood_chan_send(chan, number(3)), -EAGAIN);
		check_recv(chan, 0);
		ck_assert_int_eq(brood_chan_send(chan, number(4)), 0);
		check_recv(chan, 1);
		check_recv(chan, 2);
		check_recv(chan, 4);
		ck_assert_int_eq(brood_chan_recv(chan, NULL), -EAGAIN);
	}
}
END_TEST

START_TEST(a_closed_channel_gives_what_is_left)
{
	void *value = &value;

	chan = new_chan(2);
	ck_assert_int_eq(brood_chan_send(chan, number(1)), 0);
	brood_chan_close(chan);
	brood_chan_close(chan);
	ck_assert_int_eq(brood_chan_send(chan, number(2)), -EPIPE);
	check_recv(chan, 1);
	ck_assert_int_eq(brood_chan_recv(chan, &value), -EPIPE);
	ck_assert_ptr_eq(value, &value);
}
END_TEST

START_TEST(without_a_channel_nothing_is_passed)
{
	ck_assert_int_eq(brood_chan_send(NULL, NULL), -EINVAL);
	ck_assert_int_eq(brood_chan_recv(NULL, NULL), -EINVAL);
	ck_assert_int_eq(brood_select(NULL, 0, -1), -EAGAIN);
	brood_chan_free(NULL);
}
END_TEST

START_TEST(without_memory_there_is_no_channel)
{
	errno = 0;
	mem_fail_at(1, 1);
	ck_assert_ptr_null(brood_chan_new(3));
	mem_fail_at(0, 0);
	ck_assert_int_eq(errno, ENOMEM);
	errno = 0;
	ck_assert_ptr_null(brood_chan_new(SIZE_MAX));
	ck_assert_int_eq(errno, ENOMEM);
}
END_TEST

/* --- tasks that wait ------------------------------------------------------------------------- */

static int
send_three(void *arg)
{
	char word[] = "sent 0";

	for (intptr_t i = 1; i <= 3; i++) {
		ck_assert_int_eq(brood_chan_send(arg, number(i)), 0);
		word[5] = (char)('0' + i);
		say(word);
	}
	brood_chan_close(arg);
	return 0;
}

static int
receive_all(void *arg)
{
	char word[] = "got 0";
	void *value;
	int r;

	while ((r = brood_chan_recv(arg, &value)) == 0) {
		word[4] = (char)('0' + (intptr_t)value);
		say(word);
	}
	ck_assert_int_eq(r, -EPIPE);
	say("end");
	return 0;
}

START_TEST(without_room_a_send_waits_for_its_receiver)
{
	chan = new_chan(0);
	go(send_three, chan);
	ck_assert_str_eq(trace, "");
	go(receive_all, chan);
	ck_assert_str_eq(trace, "got 1");
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(trace, "got 1 sent 1 sent 2 got 2 got 3 sent 3 end");
}
END_TEST

START_TEST(a_send_waits_for_room)
{
	chan = new_chan(2);
	go(send_three, chan);
	ck_assert_str_eq(trace, "sent 1 sent 2");
	check_recv(chan, 1);
	check_recv(chan, 2);
	check_recv(chan, 3);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(trace, "sent 1 sent 2 sent 3");
	ck_assert_int_eq(brood_chan_recv(chan, NULL), -EPIPE);
}
END_TEST

struct call {
	struct brood_chan *chan;
	enum brood_op op;
	uint64_t deadline_ms;
	int result;
	void *value;
};

static int
make_call(void *arg)
{
	struct call *c = arg;

	c->result = 1;
	brood_deadline(c->deadline_ms);
	c->result = c->op == BROOD_SEND ? brood_chan_send(c->chan, c->value)
	                                : brood_chan_recv(c->chan, &c->value);
	return 0;
}

START_TEST(closing_ends_the_waits)
{
	struct call sends[2], recvs[2];

	chan = new_chan(0);
	other = new_chan(3);
	for (int i = 0; i < 2; i++) {
		sends[i] = (struct call){.chan = chan, .op = BROOD_SEND};
		recvs[i] = (struct call){.chan = other, .op = BROOD_RECV};
		go(make_call, &sends[i]);
		go(make_call, &recvs[i]);
	}
	brood_chan_close(chan);
	brood_chan_close(other);
	ck_assert_int_eq(brood_run(loop), 0);
	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(sends[i].result, -EPIPE);
		ck_assert_int_eq(recvs[i].result, -EPIPE);
	}
}
END_TEST

START_TEST(freeing_ends_the_waits)
{
	struct call c = {.chan = new_chan(0), .op = BROOD_RECV};

	go(make_call, &c);
	brood_chan_free(c.chan);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.result, -EPIPE);
}
END_TEST

START_TEST(a_cancelled_wait_takes_nothing)
{
	struct call c = {.op = BROOD_RECV}, d = {.op = BROOD_RECV};
	struct brood_task *t;

	c.chan = d.chan = chan = new_chan(0);
	t = brood_go(loop, 0, make_call, &c);
	go(make_call, &d);
	brood_cancel(t);
	brood_detach(t);
	ck_assert_int_eq(brood_chan_send(chan, number(7)), 0);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.result, -ECANCELED);
	ck_assert_int_eq(d.result, 0);
	ck_assert_int_eq((intptr_t)d.value, 7);
}
END_TEST

START_TEST(who_was_served_is_not_cancelled)
{
	struct call c = {.op = BROOD_RECV};
	struct brood_task *t;

	c.chan = chan = new_chan(0);
	t = brood_go(loop, 0, make_call, &c);
	ck_assert_int_eq(brood_chan_send(chan, number(7)), 0);
	brood_cancel(t);
	brood_detach(t);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.result, 0);
	ck_assert_int_eq((intptr_t)c.value, 7);
}
END_TEST

START_TEST(a_deadline_ends_the_wait)
{
	struct call c = {.op = BROOD_SEND, .deadline_ms = 1};

	c.chan = chan = new_chan(0);
	go(make_call, &c);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.result, -ETIMEDOUT);
	ck_assert_int_eq(brood_chan_recv(chan, NULL), -EAGAIN);
}
END_TEST

START_TEST(the_end_of_the_loop_cancels)
{
	struct call c = {.op = BROOD_RECV};

	c.chan = chan = new_chan(0);
	go(make_call, &c);
	brood_loop_free(loop);
	ck_assert_int_eq(c.result, -ECANCELED);
	open_loop();
	ck_assert_int_eq(brood_chan_send(chan, NULL), -EAGAIN);
}
END_TEST

static bool is_over;

/* The one that receives from chan looks whether it is over; the other hears of it. */
static int
echo(void *arg)
{
	struct brood_chan *const *ch = arg;
	void *value;

	while (!(is_over && ch[0] == chan) && brood_chan_recv(ch[0], &value) == 0)
		if (brood_chan_send(ch[1], value) < 0)
			break;
	brood_chan_close(ch[1]);
	return 0;
}

static void
end_echo(struct brood_loop *l, void *arg)
{
	(void)l;
	(void)arg;
	is_over = true;
}

/* The timer ends it: a loop that has no turn runs for ever. */
START_TEST(values_that_go_round_do_not_starve_the_loop)
{
	struct brood_chan *there[2], *back[2];

	is_over = false;
	there[0] = back[1] = chan = new_chan(1);
	there[1] = back[0] = other = new_chan(0);
	ck_assert_int_eq(brood_chan_send(chan, NULL), 0);
	ck_assert_uint_ne(brood_set_timeout(loop, 5, end_echo, NULL), 0);
	go(echo, there);
	go(echo, back);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert(is_over);
}
END_TEST

/* --- select ---------------------------------------------------------------------------------- */

START_TEST(select_does_what_is_possible)
{
	struct brood_case cases[] = {
	    {.chan = NULL, .op = BROOD_RECV},
	    {.op = BROOD_SEND, .value = number(5)},
	    {.op = BROOD_RECV},
	};

	cases[1].chan = chan = new_chan(1);
	cases[2].chan = other = new_chan(1);
	ck_assert_int_eq(brood_select(cases, 3, 0), 1);
	ck_assert_int_eq(cases[1].result, 0);
	ck_assert_int_eq(brood_select(cases, 3, 0), -EAGAIN);
	ck_assert_int_eq(brood_chan_send(other, number(6)), 0);
	ck_assert_int_eq(brood_select(cases, 3, -1), 2);
	ck_assert_int_eq(cases[2].result, 0);
	ck_assert_int_eq((intptr_t)cases[2].value, 6);
	brood_chan_close(other);
	ck_assert_int_eq(brood_select(cases, 3, 0), 2);
	ck_assert_int_eq(cases[2].result, -EPIPE);
	check_recv(chan, 5);
}
END_TEST

START_TEST(select_leaves_no_case_behind)
{
	struct brood_case cases[3] = {{.op = BROOD_RECV}, {.op = BROOD_RECV}, {.op = BROOD_RECV}};
	unsigned n[3] = {0};

	/* Closed channels are always ready. */
	cases[0].chan = cases[1].chan = chan = new_chan(0);
	cases[2].chan = other = new_chan(0);
	brood_chan_close(chan);
	brood_chan_close(other);
	for (int i = 0; i < 1000; i++)
		n[brood_select(cases, 3, 0)]++;
	for (int i = 0; i < 3; i++)
		ck_assert_uint_gt(n[i], 100);
}
END_TEST

struct choice {
	struct brood_case cases[10];
	size_t n;
	int64_t ms;
	int place;
};

static int
choose(void *arg)
{
	struct choice *c = arg;

	c->place = brood_select(c->cases, c->n, c->ms);
	return 0;
}

START_TEST(select_waits_for_the_first)
{
	struct choice c = {.n = 10, .ms = -1};

	chan = new_chan(0);
	other = new_chan(0);
	for (int i = 0; i < 10; i++)
		c.cases[i] =
		    (struct brood_case){.chan = i % 2 == 0 ? chan : other, .op = BROOD_RECV};
	go(choose, &c);
	ck_assert_int_eq(brood_chan_send(other, number(3)), 0);
	/* The task has not run yet, but is no receiver any more. */
	ck_assert_int_eq(brood_chan_send(chan, number(4)), -EAGAIN);
	ck_assert_int_eq(brood_chan_send(other, number(4)), -EAGAIN);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.place, 1);
	ck_assert_int_eq((intptr_t)c.cases[1].value, 3);
	ck_assert_int_eq(brood_chan_send(chan, number(4)), -EAGAIN);
}
END_TEST

START_TEST(select_gives_up_in_time)
{
	struct choice c = {.n = 2, .ms = 1}, none = {.n = 0, .ms = 1};

	chan = new_chan(0);
	c.cases[0] = (struct brood_case){.chan = chan, .op = BROOD_RECV};
	c.cases[1] = (struct brood_case){.chan = chan, .op = BROOD_SEND};
	go(choose, &c);
	go(choose, &none);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(c.place, -ETIMEDOUT);
	ck_assert_int_eq(none.place, -ETIMEDOUT);
	ck_assert_int_eq(brood_chan_send(chan, NULL), -EAGAIN);
	ck_assert_int_eq(brood_chan_recv(chan, NULL), -EAGAIN);
}
END_TEST

START_TEST(two_selects_meet)
{
	struct choice a = {.n = 2, .ms = -1}, b = {.n = 2, .ms = -1};

	chan = new_chan(0);
	other = new_chan(0);
	a.cases[0] = (struct brood_case){.chan = chan, .op = BROOD_SEND, .value = number(1)};
	a.cases[1] = (struct brood_case){.chan = other, .op = BROOD_RECV};
	b.cases[0] = (struct brood_case){.chan = chan, .op = BROOD_RECV};
	b.cases[1] = (struct brood_case){.chan = other, .op = BROOD_SEND, .value = number(2)};
	go(choose, &a);
	go(choose, &b);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(a.place, b.place);
	ck_assert_int_eq((intptr_t)b.cases[0].value, a.place == 0 ? 1 : 0);
	ck_assert_int_eq((intptr_t)a.cases[1].value, a.place == 1 ? 2 : 0);
}
END_TEST

static int
choose_cancelled(void *arg)
{
	struct choice *c = arg;

	brood_cancel(brood_self());
	ck_assert_int_eq(brood_select(c->cases, c->n, -1), -ECANCELED);
	c->place = brood_select(c->cases, c->n, 0);
	return 0;
}

START_TEST(who_is_cancelled_can_still_clean_up)
{
	struct choice c = {.n = 1};

	chan = new_chan(1);
	c.cases[0] = (struct brood_case){.chan = chan, .op = BROOD_RECV};
	ck_assert_int_eq(brood_chan_send(chan, number(8)), 0);
	go(choose_cancelled, &c);
	ck_assert_int_eq(c.place, 0);
	ck_assert_int_eq((intptr_t)c.cases[0].value, 8);
}
END_TEST

static int
choose_without_memory(void *arg)
{
	struct choice *c = arg;

	mem_fail_at(1, 1);
	c->place = brood_select(c->cases, c->n, c->ms);
	mem_fail_at(0, 0);
	return 0;
}

START_TEST(without_memory_select_says_so)
{
	struct choice c = {.n = 10, .ms = -1};

	chan = new_chan(0);
	for (int i = 0; i < 10; i++)
		c.cases[i] = (struct brood_case){.chan = chan, .op = BROOD_RECV};
	go(choose_without_memory, &c);
	ck_assert_int_eq(c.place, -ENOMEM);
	ck_assert_int_eq(brood_chan_send(chan, NULL), -EAGAIN);
}
END_TEST

/* --- threads --------------------------------------------------------------------------------- */

#define VALUES 20000

static atomic_uint n_got[VALUES];
static atomic_uint next_value;

static void *
send_values(void *arg)
{
	unsigned value;

	while ((value = atomic_fetch_add(&next_value, 1)) < VALUES)
		ck_assert_int_eq(brood_chan_send(arg, number((intptr_t)value)), 0);
	return NULL;
}

static int
receive_values(void *arg)
{
	void *value;
	int r;

	while ((r = brood_chan_recv(arg, &value)) == 0)
		atomic_fetch_add(&n_got[(intptr_t)value], 1);
	ck_assert_int_eq(r, -EPIPE);
	return 0;
}

static void *
receive_in_thread(void *arg)
{
	(void)receive_values(arg);
	return NULL;
}

static void *
close_after(void *arg)
{
	pthread_t *senders = arg;

	ck_assert_int_eq(pthread_join(senders[0], NULL), 0);
	ck_assert_int_eq(pthread_join(senders[1], NULL), 0);
	brood_chan_close(chan);
	return NULL;
}

START_TEST(each_value_has_one_receiver)
{
	pthread_t senders[2], receiver, closer;

	chan = new_chan((size_t)_i);
	atomic_store(&next_value, 0);
	for (int i = 0; i < VALUES; i++)
		atomic_store(&n_got[i], 0);
	for (int i = 0; i < 3; i++)
		go(receive_values, chan);
	ck_assert_int_eq(pthread_create(&receiver, NULL, receive_in_thread, chan), 0);
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(pthread_create(&senders[i], NULL, send_values, chan), 0);
	ck_assert_int_eq(pthread_create(&closer, NULL, close_after, senders), 0);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(pthread_join(closer, NULL), 0);
	ck_assert_int_eq(pthread_join(receiver, NULL), 0);
	for (int i = 0; i < VALUES; i++)
		ck_assert_uint_eq(atomic_load(&n_got[i]), 1);
}
END_TEST

static void *
wait_in_vain(void *arg)
{
	struct brood_case c = {.chan = arg, .op = BROOD_RECV};

	ck_assert_int_eq(brood_select(&c, 1, 0), -EAGAIN);
	ck_assert_int_eq(brood_select(&c, 1, 1), -ETIMEDOUT);
	return NULL;
}

START_TEST(a_thread_gives_up_in_time)
{
	pthread_t thread;

	chan = new_chan(0);
	ck_assert_int_eq(pthread_create(&thread, NULL, wait_in_vain, chan), 0);
	ck_assert_int_eq(pthread_join(thread, NULL), 0);
	ck_assert_int_eq(brood_chan_send(chan, NULL), -EAGAIN);
}
END_TEST

static int
keep_promise(void *arg)
{
	return brood_chan_send(arg, arg);
}

/* The sender may still be in its call when the channel goes. */
static int
await_promises(void *arg)
{
	(void)arg;
	for (int i = 0; i < 2000; i++) {
		struct brood_chan *promise = new_chan((size_t)i % 2);
		void *value = NULL;

		ck_assert_uint_ne(brood_offload(loop, keep_promise, NULL, promise), 0);
		ck_assert_int_eq(brood_chan_recv(promise, &value), 0);
		ck_assert_ptr_eq(value, promise);
		brood_chan_free(promise);
	}
	return 0;
}

START_TEST(the_last_receiver_may_free)
{
	go(await_promises, NULL);
	ck_assert_int_eq(brood_run(loop), 0);
}
END_TEST

/* --- everything at once ---------------------------------------------------------------------- */

#define PLAYERS 8 /* in each of three loops */
#define ROUNDS  150
#define STAKES  (3 * PLAYERS * ROUNDS * 3)

struct player {
	unsigned seed;
	struct brood_task *task; /* NULL: it has ended */
};

static struct brood_chan *table[3];
static struct player players[3][PLAYERS];
static atomic_uint next_stake, n_sent, n_received;
static atomic_bool was_received[STAKES], was_kept[STAKES];

static void
note_received(void *value)
{
	ck_assert(!atomic_exchange(&was_received[(intptr_t)value], true));
	atomic_fetch_add(&n_received, 1);
}

static void
note(const struct brood_case *cases, int n, int done)
{
	for (int i = 0; i < n; i++) {
		bool is_done = i == done && cases[i].result == 0;

		if (cases[i].op == BROOD_RECV && is_done)
			note_received(cases[i].value);
		else if (cases[i].op == BROOD_SEND && is_done)
			atomic_fetch_add(&n_sent, 1);
		else if (cases[i].op == BROOD_SEND)
			atomic_store(&was_kept[(intptr_t)cases[i].value], true);
	}
}

static int
play(void *arg)
{
	struct player *p = arg;
	struct brood_case cases[3];
	int done = 0;

	p->task = brood_self();
	for (int round = 0; round < ROUNDS && done != -ECANCELED; round++) {
		int n = 1 + rand_r(&p->seed) % 3;

		for (int i = 0; i < n; i++) {
			cases[i] = (struct brood_case){.chan = table[rand_r(&p->seed) % 3]};
			if (rand_r(&p->seed) % 2 == 0) {
				cases[i].op = BROOD_SEND;
				cases[i].value = number(atomic_fetch_add(&next_stake, 1));
			}
		}
		done = brood_select(cases, (size_t)n, rand_r(&p->seed) % 3);
		note(cases, n, done);
	}
	p->task = NULL;
	return 0;
}

static int
cancel_some(void *arg)
{
	struct player *ours = arg;
	unsigned seed = ours->seed;

	for (int i = 0; i < PLAYERS / 2; i++) {
		ck_assert_int_eq(brood_sleep(rand_r(&seed) % 20), 0);
		brood_cancel(ours[rand_r(&seed) % PLAYERS].task);
	}
	return 0;
}

static int
play_in_loop(struct brood_loop *l, struct brood_port *parent, void *arg)
{
	struct player *ours = arg;

	(void)parent;
	for (int i = 0; i < PLAYERS; i++)
		brood_detach(brood_go(l, 0, play, &ours[i]));
	brood_detach(brood_go(l, 0, cancel_some, ours));
	return 0;
}

START_TEST(no_value_is_lost_or_doubled)
{
	void *value;

	for (int i = 0; i < 3; i++) {
		table[i] = new_chan((size_t)i * 2);
		for (int j = 0; j < PLAYERS; j++)
			players[i][j].seed = (unsigned)(_i * 100 + i * PLAYERS + j);
	}
	for (int i = 1; i < 3; i++)
		ck_assert_ptr_nonnull(brood_thread_start(loop, play_in_loop, NULL, players[i]));
	ck_assert_int_eq(play_in_loop(loop, NULL, players[0]), 0);
	ck_assert_int_eq(brood_run(loop), 0);
	for (int i = 0; i < 3; i++) {
		brood_chan_close(table[i]);
		while (brood_chan_recv(table[i], &value) == 0)
			note_received(value);
		brood_chan_free(table[i]);
	}
	ck_assert_uint_eq(atomic_load(&n_received), atomic_load(&n_sent));
	ck_assert_uint_gt(atomic_load(&n_sent), 0);
	for (unsigned i = 0; i < atomic_load(&next_stake); i++)
		ck_assert(atomic_load(&was_received[i]) != atomic_load(&was_kept[i]));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, values_come_out_in_their_order);
	tcase_add_test(tc, a_closed_channel_gives_what_is_left);
	tcase_add_test(tc, without_a_channel_nothing_is_passed);
	tcase_add_test(tc, without_memory_there_is_no_channel);
	tcase_add_test(tc, without_room_a_send_waits_for_its_receiver);
	tcase_add_test(tc, a_send_waits_for_room);
	tcase_add_test(tc, closing_ends_the_waits);
	tcase_add_test(tc, freeing_ends_the_waits);
	tcase_add_test(tc, a_cancelled_wait_takes_nothing);
	tcase_add_test(tc, who_was_served_is_not_cancelled);
	tcase_add_test(tc, a_deadline_ends_the_wait);
	tcase_add_test(tc, the_end_of_the_loop_cancels);
	tcase_add_test(tc, values_that_go_round_do_not_starve_the_loop);
	tcase_add_test(tc, select_does_what_is_possible);
	tcase_add_test(tc, select_leaves_no_case_behind);
	tcase_add_test(tc, select_waits_for_the_first);
	tcase_add_test(tc, select_gives_up_in_time);
	tcase_add_test(tc, two_selects_meet);
	tcase_add_test(tc, who_is_cancelled_can_still_clean_up);
	tcase_add_test(tc, without_memory_select_says_so);
	tcase_add_loop_test(tc, each_value_has_one_receiver, 0, 3);
	tcase_add_test(tc, a_thread_gives_up_in_time);
	tcase_add_test(tc, the_last_receiver_may_free);
	tcase_add_loop_test(tc, no_value_is_lost_or_doubled, 0, 4);
}

int
main(void)
{
	return run_suite("chan", set_up, tear_down, add_tests);
}
