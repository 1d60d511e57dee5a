/* check_denial: permission errors as the common runtimes print them. */
#include <check.h>

#include "lib/format/denial.h"
#include "lib/util/lineiter.h"
#include "run_suite.h"

static const struct {
	const char *text, *path;
	unsigned port;
} rows[] = {
    {"Error: EACCES: permission denied, open 'a b'\n  code: 'EACCES',\n  path: 'x'\n", "a b", 0},
    {"Error: connect EACCES 127.0.0.1:5432 - Local (0.0.0.0:0)\n  code: 'EACCES',", "", 5432},
    {"Error: connect EACCES /run/db.sock", "/run/db.sock", 0},
    {"  File \"/srv/a.py\", line 1\nPermissionError: [Errno 13] Permission denied: '/x'", "/x", 0},
    {"PermissionError: [Errno 13] Permission denied", "", 0},
    {"sqlite3.OperationalError: unable to open database file", "", 0},
    {"a.rb:3:in `initialize': Permission denied @ rb_sysopen - log/x (Errno::EACCES)", "log/x", 0},
    {"2026/01/02 03:04:05 open /var/x: permission denied", "/var/x", 0},
    {"dial tcp [::1]:6379: connect: permission denied", "", 6379},
    {"java.nio.file.AccessDeniedException: /srv/x", "/srv/x", 0},
    {"java.io.FileNotFoundException: /srv/x (Permission denied)", "/srv/x", 0},
    {"cat: /a: Permission denied\n./run.sh: 2: cannot create /b: Permission denied\n", "/b", 0},
};

/* Keeps the last error that names a path or port. */
static bool
denial_find(const char *text, struct denial *ret)
{
	struct denial d = {0};
	bool found = false;

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);) {
		if (!denial_read(&d, l.text, l.len))
			continue;
		if (!found || d.path[0] || d.port > 0)
			*ret = d;
		found = true;
	}
	return found;
}

START_TEST(a_traceback_shows_shared_memory)
{
	struct denial d;

	ck_assert(denial_find("    sl = _multiprocessing.SemLock(\n"
	                      "PermissionError: [Errno 13] Permission denied\n",
	    &d));
	ck_assert(d.is_shared_memory);
	ck_assert(denial_find("shm_open: Permission denied\ncat: /a: Permission denied\n", &d));
	ck_assert(!d.is_shared_memory);
}
END_TEST

START_TEST(the_subject_is_found)
{
	struct denial d;

	ck_assert(denial_find(rows[_i].text, &d));
	ck_assert_str_eq(d.path, rows[_i].path);
	ck_assert_uint_eq(d.port, rows[_i].port);
}
END_TEST

START_TEST(other_errors_are_no_denial)
{
	struct denial d;

	ck_assert(!denial_find("", &d));
	ck_assert(!denial_find("Error: ENOENT: no such file or directory, open '/x'\n", &d));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, the_subject_is_found, 0, (int)(sizeof(rows) / sizeof(*rows)));
	tcase_add_test(tc, a_traceback_shows_shared_memory);
	tcase_add_test(tc, other_errors_are_no_denial);
}

int
main(void)
{
	return run_suite("denial", NULL, NULL, add_tests);
}
