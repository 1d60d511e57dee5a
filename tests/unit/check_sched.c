/*
 * check_sched: tasks on several threads: all of them run, none holds up another by computing or blocking,
 * and they go on in whatever thread has their loop.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <netinet/in.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "run_suite.h"
#include "runtime/task.h"
#include "seed.h"
#include "skip.h"

static struct brood_sched *sched;
static atomic_int n_done;

static void
setup(void)
{
	atomic_store(&n_done, 0);
}

static void
teardown(void)
{
}

static void
open_sched(unsigned threads)
{
	sched = brood_sched_new(threads);
	ck_assert_ptr_nonnull(sched);
}

static void
go(brood_task_fn *fn, void *arg)
{
	ck_assert_int_eq(brood_go_on(sched, fn, arg), 0);
}

/* --- life ------------------------------------------------------------------------------------ */

static int
count(void *arg)
{
	(void)arg;
	atomic_fetch_add(&n_done, 1);
	return 0;
}

static int
begin_others(void *arg)
{
	for (int i = 0; i < 100; i++)
		go(count, NULL);
	return count(arg);
}

START_TEST(every_task_runs)
{
	int n =
	    tsan_create_fiber != NULL ? 20 : 200; /* It takes a millisecond to create a fiber. */

	open_sched((unsigned)_i);
	for (int i = 0; i < n; i++)
		go(begin_others, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_int_eq(atomic_load(&n_done), n * 101);
}
END_TEST

START_TEST(without_tasks_it_ends_at_once)
{
	for (int i = 0; i < 50; i++) {
		open_sched(3);
		ck_assert_int_eq(brood_sched_join(sched), 0);
	}
}
END_TEST

static int
end_badly(void *arg)
{
	(void)arg;
	return -EIO;
}

START_TEST(the_first_error_is_the_result)
{
	open_sched(1);
	go(count, NULL);
	go(end_badly, NULL);
	go(count, NULL);
	ck_assert_int_eq(brood_sched_join(sched), -EIO);
	ck_assert_int_eq(atomic_load(&n_done), 2);
}
END_TEST

/* --- nobody is held up ----------------------------------------------------------------------- */

static atomic_int n_begun;

/* Ends when as many as *arg compute at the same time, each without a call of the library. */
static int
meet_others(void *arg)
{
	atomic_fetch_add(&n_begun, 1);
	while (atomic_load(&n_begun) < *(int *)arg)
		;
	return count(NULL);
}

START_TEST(tasks_that_compute_hold_up_no_other)
{
	int n = 4;

	open_sched((unsigned)_i);
	for (int i = 0; i < n; i++)
		go(meet_others, &n);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_int_eq(atomic_load(&n_done), n);
}
END_TEST

static sem_t gate;

static int
block(void *arg)
{
	(void)arg;
	while (sem_wait(&gate) < 0)
		;
	/* The loop has gone on without this task, which waits again. */
	return brood_sleep(1);
}

static int
tick(void *arg)
{
	int r = 0;

	(void)arg;
	for (int i = 0; i < 20 && r == 0; i++)
		r = brood_sleep(1);
	for (int i = 0; i < 3; i++)
		(void)sem_post(&gate);
	return r;
}

START_TEST(tasks_that_block_hold_up_no_other)
{
	ck_assert_int_eq(sem_init(&gate, 0, 0), 0);
	open_sched(1);
	go(tick, NULL);
	for (int i = 0; i < 3; i++)
		go(block, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
}
END_TEST

/* --- what they may call ---------------------------------------------------------------------- */

static int
linger(void *arg)
{
	int r = brood_sleep(20);

	return r < 0 ? r : count(arg);
}

static int
child(void *arg)
{
	int r = brood_sleep(1);

	return r < 0 ? r : *(int *)arg;
}

/* Children run in the same loop, also after it has gone on in another thread. */
static int
join_children(void *arg)
{
	struct brood_task *tasks[3];
	int values[3] = {1, 2, 3}, results[3], n = 2;

	(void)arg;
	(void)meet_others(&n);
	for (int i = 0; i < 3; i++)
		tasks[i] = brood_go(NULL, 0, child, &values[i]);
	ck_assert_int_eq(brood_settle(tasks, 3, results), 0);
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(results[i], i + 1);
	/* The scheduler waits for this one, although nobody joins it. */
	brood_detach(brood_go(NULL, 0, linger, NULL));
	brood_deadline(1);
	ck_assert_int_eq(brood_sleep(10000), -ETIMEDOUT);
	return 0;
}

START_TEST(tasks_have_children)
{
	open_sched(1);
	go(join_children, NULL);
	go(join_children, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_int_eq(atomic_load(&n_done), 4); /* two are of meet_others() */
}
END_TEST

static struct sockaddr_in address;

static int
serve_one(void *arg)
{
	int fd = (int)(intptr_t)arg;
	char data[16];
	ssize_t n;

	while ((n = brood_read(fd, data, sizeof data)) > 0)
		if (brood_write(fd, data, (size_t)n) != n)
			return -EIO;
	return n < 0 ? (int)n : brood_close(NULL, fd);
}

#define CLIENTS 40

static int
serve_all(void *arg)
{
	int listener = *(int *)arg;

	for (int i = 0; i < CLIENTS; i++) {
		int fd = brood_accept(listener);

		if (fd < 0)
			return fd;
		go(serve_one, (void *)(intptr_t)fd);
	}
	return brood_close(NULL, listener);
}

static int
ask(void *arg)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), r;
	char text[8] = "hello", answer[8] = "";

	(void)arg;
	r = brood_connect(fd, (struct sockaddr *)&address, sizeof address);
	for (int i = 0; r == 0 && i < 10; i++)
		if (brood_write(fd, text, 5) != 5 || brood_read(fd, answer, 8) != 5 ||
		    strcmp(text, answer) != 0)
			r = -EIO;
	(void)brood_close(NULL, fd);
	return r < 0 ? r : count(NULL);
}

START_TEST(they_serve_connections)
{
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof address;

	address =
	    (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	ck_assert_int_eq(bind(listener, (struct sockaddr *)&address, len), 0);
	ck_assert_int_eq(listen(listener, 100), 0);
	ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&address, &len), 0);
	open_sched(2);
	go(serve_all, &listener);
	for (int i = 0; i < CLIENTS; i++)
		go(ask, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_int_eq(atomic_load(&n_done), CLIENTS);
}
END_TEST

/* --- a random life --------------------------------------------------------------------------- */

#ifdef CONTEXT_TSAN
#define LIVES 5 /* the sanitizer takes milliseconds to begin a task */
#else
#define LIVES 20
#endif
#define ACTORS  60
#define ACTIONS 30

struct life {
	struct brood_chan *chans[4];
	atomic_long sent, received;
	atomic_int n_left; /* actors; the last one closes the channels */
};

/* seed.h has one state for the process, and each actor needs its own. */
static unsigned
draw(uint64_t *state, unsigned n)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)((*state >> 33) % n);
}

struct actor {
	struct life *life;
	uint64_t state;
};

static void
compute(unsigned n)
{
	for (volatile unsigned i = 0; i < n; i++)
		;
}

static int
receive(void *arg)
{
	struct actor *a = arg;
	void *value;

	if (brood_chan_recv(a->life->chans[a->state % 4], &value) == 0)
		atomic_fetch_add(&a->life->received, (long)(intptr_t)value);
	return 0;
}

/* A child is cancelled while it receives. The value must not be lost if it comes at the same time. */
static void
cancel_receiver(struct actor *a)
{
	struct actor copy = *a;
	struct brood_task *t = brood_go(NULL, 0, receive, &copy);

	ck_assert_ptr_nonnull(t);
	(void)brood_sleep(draw(&a->state, 3));
	brood_cancel(t);
	(void)brood_join(t);
}

static void
act(struct actor *a)
{
	struct brood_chan *c = a->life->chans[draw(&a->state, 4)];
	unsigned value = draw(&a->state, 1000);
	struct brood_case cases[2] = {
	    {.chan = c, .op = BROOD_RECV},
	    {.chan = a->life->chans[value % 4],
	        .op = BROOD_SEND,
	        .value = (void *)(uintptr_t)value},
	};
	int r;

	switch (draw(&a->state, 8)) {
	case 0:
		(void)brood_sleep(value % 3);
		return;
	case 1:
		compute(value * 2000);
		return;
	case 2:
		brood_deadline(value % 5);
		return;
	case 3:
		(void)brood_yield();
		return;
	case 4:
		cancel_receiver(a);
		return;
	case 5:
		if (value < 10)
			brood_chan_close(c);
		return;
	default:
		r = brood_select(cases, 2, value % 3);
		if (r == 0 && cases[0].result == 0)
			atomic_fetch_add(&a->life->received, (long)(intptr_t)cases[0].value);
		if (r == 1 && cases[1].result == 0)
			atomic_fetch_add(&a->life->sent, (long)value);
	}
}

static int
live(void *arg)
{
	struct actor a = *(struct actor *)arg;

	free(arg);
	for (int i = 0; i < ACTIONS; i++)
		act(&a);
	if (atomic_fetch_sub(&a.life->n_left, 1) == 1)
		for (int i = 0; i < 4; i++)
			brood_chan_close(a.life->chans[i]);
	return 0;
}

/* Each value that was sent is received once, or is still in its channel. */
static void
try_life(void)
{
	struct life l = {.n_left = ACTORS};
	void *value;

	open_sched(seed_draw(3) + 1);
	for (size_t i = 0; i < 4; i++)
		l.chans[i] = brood_chan_new(i * 2);
	for (int i = 0; i < ACTORS; i++) {
		struct actor *a = malloc(sizeof *a);

		*a = (struct actor){.life = &l, .state = seed_draw(UINT32_MAX)};
		go(live, a);
	}
	ck_assert_int_eq(brood_sched_join(sched), 0);
	for (int i = 0; i < 4; i++) {
		while (brood_chan_recv(l.chans[i], &value) == 0)
			atomic_fetch_add(&l.received, (long)(intptr_t)value);
		brood_chan_free(l.chans[i]);
	}
	ck_assert_msg(atomic_load(&l.sent) == atomic_load(&l.received),
	    SEED_FMT "%ld sent, %ld received", seed_now, atomic_load(&l.sent),
	    atomic_load(&l.received));
}

START_TEST(no_value_is_lost_in_a_random_life)
{
	for (uint64_t seed = 0; seed_next(&seed, LIVES);)
		try_life();
}
END_TEST

/* --- refused --------------------------------------------------------------------------------- */

START_TEST(what_cannot_be_is_an_error)
{
	struct brood_loop *loop;

	ck_assert_ptr_null(brood_sched_new(1025));
	ck_assert_int_eq(errno, EINVAL);
	open_sched(0);
	ck_assert_int_eq(brood_go_on(sched, NULL, NULL), -EINVAL);
	mem_fail_at(1, 1);
	ck_assert_int_eq(brood_go_on(sched, count, NULL), -ENOMEM);
	mem_fail_at(0, 0);
	/* A thread with a loop must not sleep. */
	loop = brood_loop_new();
	ck_assert_int_eq(brood_sched_join(sched), -EPERM);
	brood_loop_free(loop);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_ptr_null(brood_go(NULL, 0, count, NULL));
	ck_assert_int_eq(errno, EINVAL);
}
END_TEST

START_TEST(lack_of_memory_is_an_error)
{
	unsigned long n = 0;

	do {
		mem_fail_at(++n, 1);
		sched = brood_sched_new(2);
		mem_fail_at(0, 0);
		ck_assert(sched != NULL || errno == ENOMEM || errno == EAGAIN);
		/* The thread has no loop, whatever was begun. */
		ck_assert(!loop_is_here());
	} while (sched == NULL);
	ck_assert_uint_gt(n, 3);
	go(count, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
}
END_TEST

/* --- blocking calls and bursts ---------------------------------------------------------------- */

static sem_t released;
static atomic_bool was_early;

static int
block_until_released(void *arg)
{
	(void)count(arg);
	while (sem_wait(&released) < 0)
		continue;
	return 0;
}

static int
release_blocker(void *arg)
{
	(void)arg;
	return sem_post(&released);
}

static int
block_and_check_ticks(void *arg)
{
	go(release_blocker, NULL);
	(void)block_until_released(arg);
	{
		IN_LIBRARY;

		was_early = !sched_should_yield();
	}
	return 0;
}

/* On a loaded machine a tick can come first, hence the attempts. */
START_TEST(a_sleeping_thread_is_replaced_before_its_first_tick)
{
	ck_assert_int_eq(sem_init(&released, 0, 0), 0);
	for (int i = 0; i < 1000 && !was_early; i++) {
		open_sched(1);
		go(block_and_check_ticks, NULL);
		ck_assert_int_eq(brood_sched_join(sched), 0);
	}
	ck_assert(was_early);
}
END_TEST

static void
start_blockers(int tasks)
{
	ck_assert_int_eq(sem_init(&released, 0, 0), 0);
	for (int i = 0; i < tasks; i++)
		go(block_until_released, NULL);
}

static void
await_blockers(int tasks)
{
	while (n_done < tasks)
		(void)usleep(1000);
}

static void
await_blocked_with(int threads)
{
	while (n_done < threads || !sched_is_blocked(sched))
		(void)usleep(1000);
	ck_assert_int_eq(n_done, threads);
	ck_assert_int_gt(sched_busiest_thread(sched), 0);
}

static void
finish_blockers(int tasks)
{
	for (int i = 0; i < tasks; i++)
		ck_assert_int_eq(sem_post(&released), 0);
	while (sched_blocked_since_ns(sched) != 0 || sched_busiest_thread(sched) != 0)
		(void)usleep(1000);
	ck_assert_int_eq(brood_sched_join(sched), 0);
	ck_assert_int_eq(n_done, tasks);
}

START_TEST(the_descriptor_limit_bounds_the_added_threads)
{
	static const rlim_t descriptors[] = {256, 1024, 1600};
	struct rlimit usual, files;

	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &usual), 0);
	files = (struct rlimit){MIN(descriptors[_i], usual.rlim_max), usual.rlim_max};
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
	open_sched(2);
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &usual), 0);
	start_blockers(220);
	await_blocked_with(2 + MAX(128, (int)files.rlim_cur / 8));
	finish_blockers(220);
}
END_TEST

START_TEST(a_scheduler_without_a_free_thread_is_blocked)
{
	sched = sched_new(2, 16);
	ck_assert_ptr_nonnull(sched);
	start_blockers(40);
	await_blocked_with(2 + 16);
	finish_blockers(40);
}
END_TEST

/* libuv sizes a thread's stack by RLIMIT_STACK, so an absurd limit makes pthread_create() fail with EAGAIN.
 * Unlike RLIMIT_NPROC, that also works for root. In the second run, the shortage ends while tasks wait. */
START_TEST(tasks_wait_while_threads_cannot_be_created)
{
	struct rlimit usual;

	ck_assert_int_eq(getrlimit(RLIMIT_STACK, &usual), 0);
	if ((usual.rlim_max != RLIM_INFINITY || sizeof(size_t) < 8) &&
	    skip("needs 64 bits and no hard limit on the stack size"))
		return;
	open_sched(2);
	ck_assert_int_eq(setrlimit(RLIMIT_STACK, &(struct rlimit){SIZE_MAX / 8, RLIM_INFINITY}), 0);
	ck_assert_ptr_null(brood_sched_new(2));
	ck_assert_int_eq(errno, EAGAIN);
	start_blockers(20);
	await_blocked_with(2);
	if (_i == 1) {
		ck_assert_int_eq(setrlimit(RLIMIT_STACK, &usual), 0);
		await_blockers(20);
		while (sched_is_blocked(sched))
			(void)usleep(1000);
	}
	finish_blockers(20);
	ck_assert_int_eq(setrlimit(RLIMIT_STACK, &usual), 0);
}
END_TEST

static int
read_one_byte(void *fd)
{
	char byte;

	return (int)brood_read(*(int *)fd, &byte, 1);
}

/* The lock keeps the reader from running between the turns. */
static bool
is_reported_after_three_turns(struct brood_task *reader, int peer)
{
	IN_LIBRARY;
	uv_loop_t *uv = &reader->loop->uv;
	int n;

	while (reader->state != TASK_WAITING)
		ck_assert_int_eq(brood_sleep(1), 0);
	ck_assert_int_eq(write(peer, "x", 1), 1);
	for (int i = 0; i < 3; i++)
		(void)uv_run(uv, UV_RUN_NOWAIT);
	ck_assert_int_eq(reader->state, TASK_WOKEN);
	n = poll(&(struct pollfd){.fd = uv_backend_fd(uv), .events = POLLIN}, 1, 0);
	/* Another thread may be the poller, and the turns have consumed its wake-up. */
	ck_assert_int_eq(uv_async_send(&reader->loop->wake), 0);
	return n != 0;
}

static int
wake_reader(void *arg)
{
	struct brood_task *reader;
	int fds[2];

	(void)arg;
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	reader = brood_go(NULL, 0, read_one_byte, &fds[0]);
	ck_assert(!is_reported_after_three_turns(reader, fds[1]));
	ck_assert_int_eq(brood_join(reader), 1);
	ck_assert_int_eq(brood_close(NULL, fds[0]), 0);
	return brood_close(NULL, fds[1]);
}

START_TEST(epoll_stops_reporting_the_socket_of_a_queued_task)
{
	open_sched(1);
	go(wake_reader, NULL);
	ck_assert_int_eq(brood_sched_join(sched), 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, a_sleeping_thread_is_replaced_before_its_first_tick);
	tcase_add_test(tc, a_scheduler_without_a_free_thread_is_blocked);
	tcase_add_loop_test(tc, the_descriptor_limit_bounds_the_added_threads, 0, 3);
	tcase_add_loop_test(tc, tasks_wait_while_threads_cannot_be_created, 0, 2);
	tcase_add_test(tc, epoll_stops_reporting_the_socket_of_a_queued_task);
	tcase_add_loop_test(tc, every_task_runs, 0, 4);
	tcase_add_test(tc, without_tasks_it_ends_at_once);
	tcase_add_test(tc, the_first_error_is_the_result);
	tcase_add_loop_test(tc, tasks_that_compute_hold_up_no_other, 1, 3);
	tcase_add_test(tc, tasks_that_block_hold_up_no_other);
	tcase_add_test(tc, tasks_have_children);
	tcase_add_test(tc, they_serve_connections);
	tcase_add_test(tc, no_value_is_lost_in_a_random_life);
	tcase_add_test(tc, what_cannot_be_is_an_error);
	tcase_add_test(tc, lack_of_memory_is_an_error);
}

int
main(void)
{
	return run_suite("sched", setup, teardown, add_tests);
}
