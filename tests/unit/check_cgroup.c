/*
 * check_cgroup: CPU limits in the files of cgroup version 2. Plain files simulate them, because a
 * machine has the controller in only one of the two hierarchies.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/linux/proc.h"
#include "lib/spawn/cgroup.h"
#include "run_suite.h"

static char dir[] = "/tmp/brood-cgroup.XXXXXX";
static const char *const files[] = {
    "cgroup.controllers", "cgroup.procs", "cgroup.subtree_control", "w/cpu.max", "w/cpu.stat"};

static void
write_text(const char *path, const char *text)
{
	FILE *f = fopen(path, "we");

	ck_assert(f && fputs(text, f) >= 0 && fclose(f) == 0);
}

static const char *
read_text(const char *path)
{
	static char text[64];

	ck_assert_int_ge(proc_read_small(path, text, sizeof(text)), 0);
	return text;
}

static void
make_tree(void)
{
	ck_assert(mkdtemp(dir) && chdir(dir) == 0 && mkdir("w", 0700) == 0);
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		write_text(files[i], "");
}

static void
remove_tree(void)
{
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		(void)unlink(files[i]);
	ck_assert(rmdir("w") == 0 && rmdir(dir) == 0);
}

START_TEST(the_controller_needs_a_group_without_processes)
{
	char *found;

	write_text("cgroup.controllers", "cpuset io memory\n");
	ck_assert_ptr_null(cgroup_find_cpu(dir));
	write_text("cgroup.controllers", "cpuset cpu\n");
	found = cgroup_find_cpu(dir);
	ck_assert_pstr_eq(found, dir);
	free(found);
	ck_assert_str_eq(read_text("cgroup.subtree_control"), "");
	write_text("cgroup.procs", "42\n");
	ck_assert_ptr_null(cgroup_find_cpu(dir));
}
END_TEST

START_TEST(the_limit_is_written_and_throttling_is_read)
{
	ck_assert_int_eq(cgroup_limit_cpu(dir, "w", 250), 0);
	ck_assert_str_eq(read_text("cgroup.subtree_control"), "+cpu");
	ck_assert_str_eq(read_text("w/cpu.max"), "250000 100000");
	ck_assert_int_lt(cgroup_limit_cpu(dir, "missing", 50), 0);
	write_text("w/cpu.stat", "usage_usec 9\nnr_throttled 7\nthrottled_usec 1500000\n");
	ck_assert_uint_eq(cgroup_read_throttled_ms(dir, "w"), 1500);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, the_controller_needs_a_group_without_processes);
	tcase_add_test(tc, the_limit_is_written_and_throttling_is_read);
}

int
main(void)
{
	return run_suite("cgroup", make_tree, remove_tree, add_tests);
}
