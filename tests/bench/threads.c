/*
 * threads: what tasks on several threads cost and gain; threads.go is the same in Go.
 * tests/bench/runtime runs both. Prints a line a figure: name, value.
 *
 *	threads			most figures
 *	threads SOCKETS		a burst of that many ready sockets
 *	threads CALLS MS	that many calls that block for so long
 */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "brood.h"

#define MANY       100000
#define RING       1000 /* tasks */
#define HOPS       200000
#define STEPS      200000000 /* of a computation */
#define TICK_MS    10
#define TICK_STEPS 300000000
#define WORKERS    4
#define JOBS       400
#define JOB_STEPS  50000 /* about 0.1 ms; a job takes 1 to 50 times as long */
#define DEPTH      14 /* of the fork-join */
#define LEAF_STEPS 5000 /* about 10 us; a leaf takes 1 to 4 times as long */
#define TRIPS      500000 /* round trips through two channels */

static struct brood_sched *sched;
static struct brood_chan *ring[RING];
static atomic_bool has_computed;
static double latest_ms;

static double
read_clock_ms(clockid_t clock)
{
	struct timespec t;

	(void)clock_gettime(clock, &t);
	return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static double
clock_ms(void)
{
	return read_clock_ms(CLOCK_MONOTONIC);
}

static void
report(const char *name, double value)
{
	printf("%-16s %10.2f\n", name, value);
	(void)fflush(stdout);
}

static int
do_nothing(void *arg)
{
	(void)arg;
	return 0;
}

static int
begin_many(void *arg)
{
	int r = 0;

	(void)arg;
	for (int i = 0; i < MANY && r == 0; i++)
		r = brood_go_on(sched, do_nothing, NULL);
	return r;
}

/* The token counts down; then each task closes the channel to the next. */
static int
pass_on(void *arg)
{
	struct brood_chan **in = arg, *out = in == &ring[RING - 1] ? ring[0] : in[1];
	void *token;

	while (brood_chan_recv(*in, &token) == 0 && token != NULL)
		(void)brood_chan_send(out, (void *)((uintptr_t)token - 1));
	brood_chan_close(out);
	return 0;
}

static int
compute(void *arg)
{
	double sum = 0;

	for (int i = 1; i < *(int *)arg; i++)
		sum += 1.0 / i;
	return sum > 0 ? 0 : -1;
}

static int
tick(void *arg)
{
	double before = clock_ms(), now;

	(void)arg;
	while (!atomic_load(&has_computed) && brood_sleep(TICK_MS) == 0) {
		now = clock_ms();
		if (now - before - TICK_MS > latest_ms)
			latest_ms = now - before - TICK_MS;
		before = now;
	}
	return 0;
}

static int
compute_beside(void *arg)
{
	int r = brood_sleep(TICK_MS) < 0 ? -1 : compute(arg);

	atomic_store(&has_computed, true);
	return r;
}

/* A chain of dependent operations, which C and Go compile to the same speed. */
static int
churn(uint64_t steps)
{
	uint64_t x = steps;

	while (steps-- > 0)
		x = (x ^ x >> 29) * 6364136223846793005U + 1;
	return x == 0 ? -1 : 0;
}

static int
take_jobs(void *jobs)
{
	void *steps;
	int r = 0;

	while (r == 0 && brood_chan_recv(jobs, &steps) == 0)
		r = churn((uintptr_t)steps);
	return r;
}

/* Most jobs are short and a few are long. */
static int
run_pool(void *arg)
{
	struct brood_chan *jobs = brood_chan_new(0);
	struct brood_task *workers[WORKERS];
	int r;

	(void)arg;
	for (int i = 0; i < WORKERS; i++)
		workers[i] = brood_spawn(NULL, 0, take_jobs, jobs);
	for (uintptr_t i = 0; i < JOBS; i++) {
		uintptr_t size = i * 37 % 50;

		(void)brood_chan_send(jobs, (void *)((1 + size * size / 49) * JOB_STEPS));
	}
	brood_chan_close(jobs);
	r = brood_all(workers, WORKERS);
	brood_chan_free(jobs);
	return r;
}

/* The nodes of the tree are numbered as in a heap. */
static int
fork_join(void *arg)
{
	uintptr_t node = (uintptr_t)arg;
	struct brood_task *halves[2];

	if (node >= 1U << DEPTH)
		return churn((1 + node % 4) * LEAF_STEPS);
	halves[0] = brood_spawn(NULL, 0, fork_join, (void *)(2 * node));
	halves[1] = brood_spawn(NULL, 0, fork_join, (void *)(2 * node + 1));
	return brood_all(halves, 2);
}

static int
block(void *us)
{
	return usleep((useconds_t)(uintptr_t)us);
}

static int
pong(void *arg)
{
	struct brood_chan **chans = arg;
	void *value;

	while (brood_chan_recv(chans[0], &value) == 0)
		(void)brood_chan_send(chans[1], value);
	return 0;
}

static int
ping(void *arg)
{
	struct brood_chan *chans[] = {brood_chan_new(0), brood_chan_new(0)};
	struct brood_task *peer = brood_go(NULL, 0, pong, chans);

	for (int i = 0; i < TRIPS && brood_chan_send(chans[0], arg) == 0; i++)
		(void)brood_chan_recv(chans[1], NULL);
	brood_chan_close(chans[0]);
	(void)brood_join(peer);
	brood_chan_free(chans[0]);
	brood_chan_free(chans[1]);
	return 0;
}

static double
ping_on_loop(void)
{
	struct brood_loop *loop = brood_loop_new();
	double began = clock_ms();

	(void)brood_main(loop, ping, NULL);
	(void)brood_run(loop);
	brood_loop_free(loop);
	return clock_ms() - began;
}

static atomic_int n_unread;
static double burst_began_ms;

static int
read_byte(void *fd)
{
	char byte;

	if (brood_read(*(int *)fd, &byte, 1) == 1 && --n_unread == 0)
		report("figure", read_clock_ms(CLOCK_PROCESS_CPUTIME_ID) - burst_began_ms);
	return 0;
}

/* A task waits at each end of each socket pair. */
static int
send_burst(void *arg)
{
	int *fds = arg, n = n_unread;

	for (int i = 0; i < n; i++)
		brood_detach(brood_go(NULL, 0, read_byte, &fds[i]));
	(void)brood_sleep(200);
	burst_began_ms = read_clock_ms(CLOCK_PROCESS_CPUTIME_ID);
	for (int i = 0; i < n; i++)
		if (write(fds[i], "x", 1) != 1)
			abort();
	return 0;
}

/* Milliseconds until n tasks have ended. */
static double
run(unsigned threads, unsigned n, brood_task_fn *fn, void *arg)
{
	double began = clock_ms();

	sched = brood_sched_new(threads);
	for (unsigned i = 0; i < n; i++)
		(void)brood_go_on(sched, fn, arg);
	(void)brood_sched_join(sched);
	return clock_ms() - began;
}

static double
run_ring(void)
{
	double began;

	sched = brood_sched_new(0);
	for (int i = 0; i < RING; i++)
		ring[i] = brood_chan_new(0);
	for (int i = 0; i < RING; i++)
		(void)brood_go_on(sched, pass_on, &ring[i]);
	began = clock_ms();
	(void)brood_chan_send(ring[0], (void *)(uintptr_t)HOPS);
	(void)brood_sched_join(sched);
	began = clock_ms() - began;
	for (int i = 0; i < RING; i++)
		brood_chan_free(ring[i]);
	return began;
}

static int
run_burst(int n)
{
	int *fds = calloc((size_t)n, sizeof *fds), r = fds != NULL ? 0 : -1;

	for (int i = 0; i < n && r == 0; i += 2)
		r = socketpair(AF_UNIX, SOCK_STREAM, 0, &fds[i]);
	n_unread = n;
	if (r == 0)
		(void)run(2, 1, send_burst, fds);
	else
		perror("socketpair");
	free(fds);
	return r != 0;
}

int
main(int argc, char **argv)
{
	int steps = STEPS, tick_steps = TICK_STEPS;

	if (argc == 2)
		return run_burst((int)strtol(argv[1], NULL, 10) / 2 * 2);
	if (argc == 3) {
		uintptr_t us = strtoul(argv[2], NULL, 10) * 1000;

		report("figure", run(2, (unsigned)strtoul(argv[1], NULL, 10), block, (void *)us));
		return 0;
	}
	report("trip1", ping_on_loop() * 1e6 / TRIPS);
	report("trip2", run(2, 1, ping, NULL) * 1e6 / TRIPS);
	report("task", run(0, 1, begin_many, NULL) * 1e6 / MANY);
	report("hop", run_ring() * 1e6 / HOPS);
	report("speedup", 2 * run(1, 1, compute, &steps) / run(2, 2, compute, &steps));
	report("pool", run(2, 1, run_pool, NULL));
	/* cppcheck-suppress intToPointerCast ; the argument is a number */
	report("forkjoin", run(2, 1, fork_join, (void *)1));
	sched = brood_sched_new(1);
	(void)brood_go_on(sched, tick, NULL);
	(void)brood_go_on(sched, compute_beside, &tick_steps);
	(void)brood_sched_join(sched);
	report("late", latest_ms);
	return 0;
}
