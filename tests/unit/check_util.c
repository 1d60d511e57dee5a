/*
 * check_util: growable arrays, the line iterator, the JSON escaper and the /proc reader.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/jsonwrite.h"
#include "lib/util/lineiter.h"
#include "lib/util/mem.h"
#include "lib/util/procfs.h"
#include "lib/util/str.h"

START_TEST(array_grows_geometrically_and_keeps_its_items)
{
	int *items = NULL;
	size_t cap = 0;

	mem_fail_at(0, 0);
	for (int i = 0; i < 1000; i++) {
		ck_assert_int_eq(ARRAY_RESERVE(items, cap, (size_t)i + 1), 0);
		items[i] = i;
	}
	ck_assert_uint_le(mem_calls(), 10);
	ck_assert_int_eq(items[0] + items[999], 999);
	ck_assert_int_eq(ARRAY_RESERVE_UP_TO(items, cap, 1025, 1030), 0);
	ck_assert_uint_eq(cap, 1030);
	ck_assert_int_eq(ARRAY_RESIZE(items, 0), 0);
	ck_assert_ptr_nonnull(items);
	mem_free(items);
}
END_TEST

START_TEST(array_is_unchanged_after_a_failure)
{
	int *items = NULL, *before;
	size_t cap = 0;

	ck_assert_int_eq(ARRAY_RESERVE_UP_TO(items, cap, 3, 3), 0);
	before = items;
	ck_assert_int_eq(ARRAY_RESERVE_UP_TO(items, cap, 4, 3), -ENOMEM);
	ck_assert_int_eq(ARRAY_RESERVE(items, cap, SIZE_MAX), -ENOMEM);
	ck_assert_int_eq(ARRAY_RESIZE(items, SIZE_MAX / sizeof(int) + 2), -ENOMEM);
	mem_fail_at(1, 1);
	ck_assert_int_eq(ARRAY_RESERVE(items, cap, 4), -ENOMEM);
	ck_assert_ptr_eq(items, before);
	ck_assert_uint_eq(cap, 3);
	mem_free(items);
}
END_TEST

START_TEST(lines_end_at_a_newline_or_at_the_end)
{
	static const char *const rows[][2] = {{"", ""}, {"\n", "1:$"}, {"a", "1:a"},
	    {"a\n", "1:a$"}, {"a\r\n\nb", "1:a\r$2:$3:b"},
	    {"\xEF\xBB\xBFx\n\xEF\xBB\xBF", "1:x$2:\xEF\xBB\xBF"}};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct line_iter l = line_iter_of_file(rows[i][0], strlen(rows[i][0]));
		struct str got = {0};

		while (line_iter_next(&l))
			str_addf(&got, "%u:%.*s%s", l.number, (int)l.len, l.text,
			    l.has_newline ? "$" : "");
		ck_assert_str_eq(str_text(&got), rows[i][1]);
		str_free(&got);
	}
}
END_TEST

START_TEST(json_escaping_has_two_levels)
{
	static const char text[] = "a\"\\\n\t\0\x1b\x7f\xC2\x9B\xC3\xA9\xFF";
	struct str out = {0};

	json_add_escaped(&out, text, sizeof(text) - 1, JSON_ESCAPE_REQUIRED);
	ck_assert_str_eq(out.data, "a\\\"\\\\\\n\\t\\u0000\\u001b\x7f\xC2\x9B\xC3\xA9\xFF");
	str_reset(&out);
	json_add_escaped(&out, text, sizeof(text) - 1, JSON_ESCAPE_PRINTABLE);
	ck_assert_str_eq(
	    out.data, "a\\\"\\\\\\n\\t\\u0000\\u001b\\u007f\\u009b\xC3\xA9\xEF\xBF\xBD");
	str_reset(&out);
	json_add_document(&out, "[\n\"\\n\x7f\xC2\x9B\xC2\xA9\"]");
	ck_assert_str_eq(out.data, "[\n\"\\n\\u007f\\u009b\xC2\xA9\"]");
	str_free(&out);
}
END_TEST

START_TEST(stat_fields_are_counted_from_the_last_parenthesis)
{
	struct procfs_stat st;

	ck_assert_int_eq(
	    procfs_parse_stat("1 (a) Z 9 (b) S 4 5 6 7 -1 9 10 11 12 13 14 15 16 17 18 -19 "
	                      "20 21 22 23 24 18446744073709551615\n",
	        &st),
	    0);
	ck_assert(st.state == 'S' && st.parent == 4 && st.flags == 9 && st.threads == 20);
	ck_assert(st.cpu_ticks == 14 + 15 + 16 + 17 && st.rss_pages == 24 && st.wait_status == -1);
	ck_assert_int_eq(procfs_parse_stat("1 (a) S 4 5", &st), -EBADMSG);
	ck_assert_int_eq(procfs_parse_stat("1 (a) ", &st), -EBADMSG);
	ck_assert_int_eq(procfs_parse_stat("", &st), -EBADMSG);
}
END_TEST

START_TEST(stat_has_the_exit_status_of_a_zombie)
{
	struct procfs_stat st;
	siginfo_t info;
	pid_t pid = fork();

	if (pid == 0)
		_exit(7);
	ck_assert_int_eq(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
	ck_assert_int_eq(procfs_stat(pid, &st), 0);
	ck_assert(st.state == 'Z' && st.parent == getpid());
	/* The kernel hides the status of a zombie from a process that may not trace it. */
	ck_assert(WEXITSTATUS(st.wait_status) == 7 || (geteuid() != 0 && st.wait_status == 0));
	ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
	ck_assert_int_eq(procfs_stat(pid, &st), -ENOENT);
	ck_assert_int_eq(procfs_stat(0, &st), -ENOENT);
}
END_TEST

START_TEST(fields_are_found_beyond_the_first_buffer)
{
	int fd = memfd_create("lines", MFD_CLOEXEC);
	uint64_t value;
	char name[32];

	ck_assert_int_gt(dprintf(fd, "%9000s\nnot Key: 1\nEmpty:\nKey:\t1f", "x"), 9000);
	(void)snprintf(name, sizeof(name), "fd/%d", fd);
	ck_assert_int_eq(procfs_field(PROCFS_SELF, name, "Key:", 16, &value), 0);
	ck_assert_uint_eq(value, 0x1f);
	ck_assert_int_eq(procfs_field(getpid(), name, "Empty:", 10, &value), -ENODATA);
	ck_assert_int_eq(procfs_field(getpid(), name, "Other:", 10, &value), -ENODATA);
	fd_close(&fd);
	ck_assert_int_eq(procfs_field(getpid(), name, "Key:", 10, &value), -ENOENT);
}
END_TEST

START_TEST(every_descriptor_is_listed)
{
	int fd = socket(AF_UNIX, SOCK_STREAM, 0), found = 0;
	char link[PROCFS_LINK_SIZE];
	struct procfs fds;
	struct stat st;

	ck_assert_int_eq(fstat(fd, &st), 0);
	for (int i = 1; i < 500; i++) /* more than one buffer holds */
		ck_assert_int_ge(fcntl(fd, F_DUPFD_CLOEXEC, 0), 0);
	ck_assert_int_eq(procfs_open(&fds, PROCFS_SELF, "fd"), 0);
	while ((fd = procfs_next_entry(&fds)) >= 0)
		found +=
		    procfs_fd_link(&fds, fd, link) == 0 && procfs_socket_inode(link) == st.st_ino;
	ck_assert_int_eq(fd, -ENOENT);
	ck_assert_int_eq(found, 500);
	procfs_close(&fds);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("util");
	TCase *t = tcase_create("util");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 300);
	tcase_add_test(t, array_grows_geometrically_and_keeps_its_items);
	tcase_add_test(t, array_is_unchanged_after_a_failure);
	tcase_add_test(t, lines_end_at_a_newline_or_at_the_end);
	tcase_add_test(t, json_escaping_has_two_levels);
	tcase_add_test(t, stat_fields_are_counted_from_the_last_parenthesis);
	tcase_add_test(t, stat_has_the_exit_status_of_a_zombie);
	tcase_add_test(t, fields_are_found_beyond_the_first_buffer);
	tcase_add_test(t, every_descriptor_is_listed);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
