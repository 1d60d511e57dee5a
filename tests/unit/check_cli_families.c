/*
 * Tests of lib/client/families.c: a process counts with all its descendants, in whichever way they are found.
 */
#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "run_suite.h"

#include "lib/client/families.h"

#define WEIGHT ((size_t)8 << 20) /* that each process of the large family has more than others */
#define MANY   64 /* enough for the way that lists all processes */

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
	int n = _i == 0 ? 2 : MANY;
	struct families *f = families_new();
	const struct family_usage *large, *small;
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	pid_t heads[MANY];

	ck_assert_ptr_nonnull(f);
	ck_assert_int_eq(pipe(ready), 0);
	for (int i = 0; i < n; i++)
		heads[i] = start_family(i == 0 ? 3 : 0);
	await_ready(n + 3);
	families_add_children_of(f, getpid());
	families_begin(f);
	families_finish(f);
	large = families_get(f, heads[0]);
	small = families_get(f, heads[n - 1]);
	ck_assert_ptr_nonnull(large);
	ck_assert_ptr_nonnull(small);
	ck_assert_uint_ge(large->pages * page, 3 * WEIGHT + small->pages * page);
	ck_assert(families_has(f, heads[1]));
	ck_assert(!families_has(f, getpid()));
	families_free(f);
	end_all(heads, n);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, family_counts_with_all_generations, 0, 2);
}

int
main(void)
{
	return run_suite("families", NULL, NULL, add_tests);
}
