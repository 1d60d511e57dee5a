/*
 * Tests of lib/client/usage.c: a process counts with all its descendants.
 */
#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "run_suite.h"

#include "lib/client/usage.h"

#define WEIGHT ((size_t)8 << 20) /* that each process of the large family has more than others */

/* Each process that is ready writes a byte here. */
static int ready[2];

/* Starts a process with a chain of so many generations below it. Each of them leads a session, as a
 * daemon does. */
static pid_t
start_family(int generations)
{
	pid_t pid = fork();
	void *weight;

	ck_assert_int_ge(pid, 0);
	if (pid > 0)
		return pid;
	(void)setsid();
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (generations > 0) {
		weight = malloc(WEIGHT);
		if (!weight)
			_exit(1);
		explicit_bzero(weight, WEIGHT); /* which no compiler leaves out */
		(void)start_family(generations - 1);
	}
	if (write(ready[1], "", 1) != 1)
		_exit(1);
	for (;;)
		(void)pause();
}

static void
await_ready(int n)
{
	char byte;

	while (n-- > 0)
		ck_assert_int_eq(read(ready[0], &byte, 1), 1);
}

/* The kernel ends the descendants of each process, too. */
static void
end_all(pid_t *heads, int n)
{
	for (int i = 0; i < n; i++) {
		ck_assert_int_eq(kill(heads[i], SIGKILL), 0);
		ck_assert_int_eq(waitpid(heads[i], NULL, 0), heads[i]);
	}
}

START_TEST(family_counts_with_all_generations)
{
	struct tree_usage large, small;
	pid_t heads[2], tree[USAGE_TREE_MAX];

	ck_assert_int_eq(pipe(ready), 0);
	heads[0] = start_family(3);
	heads[1] = start_family(0);
	await_ready(5);
	ck_assert_uint_eq(usage_of_tree(heads[0], tree, &large), 4);
	ck_assert_uint_eq(usage_of_tree(heads[1], tree, &small), 1);
	ck_assert_int_eq(tree[0], heads[1]);
	ck_assert_int_ge(large.rss_bytes, 3 * (json_int_t)WEIGHT + small.rss_bytes);
	ck_assert_int_ge(large.memory_bytes, 3 * (json_int_t)WEIGHT);
	end_all(heads, 2);
	ck_assert_uint_eq(usage_of_tree(heads[0], tree, &large), 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, family_counts_with_all_generations);
}

int
main(void)
{
	return run_suite("usage", NULL, NULL, add_tests);
}
