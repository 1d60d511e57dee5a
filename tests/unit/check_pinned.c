/*
 * pinned: a link to a release that is switched, and the files of the generation before.
 */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broodd/launch/input.h"
#include "broodd/launch/pinned.h"
#include "lib/conf/conf.h"

static char dir[64];
static struct pinned pinned;
static struct conf_app conf;

static const char *
in_dir(const char *name)
{
	static char paths[4][128];
	static unsigned next;
	char *path = paths[next++ % 4];

	(void)snprintf(path, sizeof(paths[0]), "%s/%s", dir, name);
	return path;
}

static void
make_file(const char *name)
{
	int fd = open(in_dir(name), O_WRONLY | O_CREAT | O_TRUNC, 0755);

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(write(fd, name, strlen(name)), (ssize_t)strlen(name));
	ck_assert_int_eq(close(fd), 0);
}

static void
link_to(const char *release)
{
	(void)unlink(in_dir("current"));
	ck_assert_int_eq(symlink(release, in_dir("current")), 0);
}

static void
setup(void)
{
	char real[64] = "/tmp/check_pinned.XXXXXX";

	ck_assert_ptr_nonnull(mkdtemp(real));
	(void)snprintf(dir, sizeof(dir), "%s", real);
	ck_assert_int_eq(mkdir(in_dir("r1"), 0755), 0);
	ck_assert_int_eq(mkdir(in_dir("r2"), 0755), 0);
	make_file("r1/app");
	make_file("r2/app");
	ck_assert_int_eq(symlink("/bin/sh", in_dir("r1/python")), 0);
	ck_assert_int_eq(symlink("/bin/cat", in_dir("r2/python")), 0);
	link_to("r1");
}

static void
teardown(void)
{
	static const char *const files[] = {
	    "r1/app", "r2/app", "r1/python", "r2/python", "current"};

	pinned_done(&pinned);
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
		(void)unlink(in_dir(files[i]));
	(void)rmdir(in_dir("r1"));
	(void)rmdir(in_dir("r2"));
	ck_assert_int_eq(rmdir(dir), 0);
}

START_TEST(a_generation_keeps_its_release_when_the_link_is_switched)
{
	char program[128], app[128], *argv[] = {program, "--port", app, "nothing", NULL};
	const char *what = NULL;

	(void)snprintf(program, sizeof(program), "%s/current/python", dir);
	(void)snprintf(app, sizeof(app), "%s/current/app", dir);
	ck_assert_int_eq(pinned_init(&pinned, &conf, argv, "/bin/sh", dir), 0);
	for (size_t i = 0; argv[i]; i++)
		ck_assert_ptr_null(pinned_word(&pinned, argv, i));

	link_to("r2");
	ck_assert(pinned_is_intact(&pinned, &what));
	/* Not /bin/sh: what is beside the link belongs to it. */
	ck_assert_str_eq(pinned_word(&pinned, argv, 0), in_dir("r1/python"));
	ck_assert_ptr_null(pinned_word(&pinned, argv, 1));
	ck_assert_str_eq(pinned_word(&pinned, argv, 2), in_dir("r1/app"));
	ck_assert_ptr_null(pinned_word(&pinned, argv, 3));
}
END_TEST

static void
assert_pinned(const char *text, const char *before, const char *after)
{
	char want[256], *got = pinned_text(&pinned, strdup(text));

	(void)snprintf(
	    want, sizeof(want), "%s%s%s", before, after ? in_dir("r1") : "", after ? after : "");
	ck_assert_str_eq(got, want);
	free(got);
}

START_TEST(links_inside_words_and_variables_keep_their_release)
{
	char *argv[] = {"sh", "-c", "cd current && exec ./app", "--config=current/app", NULL};
	struct conf_env env = {(char *)"DIRS", (char *)"/usr:./current/lib"};
	const struct conf_app app = {.env = &env, .env_len = 1};

	ck_assert_int_eq(pinned_init(&pinned, &app, argv, "/bin/sh", dir), 0);
	ck_assert(!pinned_link_has_moved(&pinned));
	ck_assert_str_eq(pinned_release(&pinned), in_dir("r1"));
	assert_pinned(argv[3], argv[3], NULL);

	link_to("r2");
	ck_assert(pinned_link_has_moved(&pinned));
	assert_pinned(argv[2], "cd ", " && exec ./app");
	assert_pinned(argv[3], "--config=", "/app");
	assert_pinned(env.value, "/usr:", "/lib");
	assert_pinned("--mode=current currently/app", "--mode=current currently/app", NULL);
}
END_TEST

START_TEST(a_file_that_was_written_anew_is_not_the_same)
{
	char *argv[] = {"sh", "current/app", NULL};
	const char *what = NULL;

	ck_assert_int_eq(pinned_init(&pinned, &conf, argv, "/bin/sh", dir), 0);
	ck_assert(pinned_is_intact(&pinned, &what));
	ck_assert_int_eq(unlink(in_dir("r1/app")), 0);
	ck_assert(!pinned_is_intact(&pinned, &what));
	ck_assert_str_eq(what, in_dir("r1/app"));
	/* The old file is gone, so the worker gets the path itself, which leads to the new file. */
	ck_assert_ptr_null(pinned_word(&pinned, argv, 1));
}
END_TEST

START_TEST(an_open_input_has_nothing_and_does_not_end)
{
	int fd = input_open(), flags;
	char c;

	ck_assert_int_ge(fd, 0);
	flags = fcntl(fd, F_GETFL);
	ck_assert_int_eq(fcntl(fd, F_SETFL, flags | O_NONBLOCK), 0);
	ck_assert_int_eq(read(fd, &c, 1), -1); /* 0 would be its end */
	ck_assert_int_eq(close(fd), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("pinned");
	TCase *t = tcase_create("pinned");
	SRunner *runner;
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, a_generation_keeps_its_release_when_the_link_is_switched);
	tcase_add_test(t, links_inside_words_and_variables_keep_their_release);
	tcase_add_test(t, a_file_that_was_written_anew_is_not_the_same);
	tcase_add_test(t, an_open_input_has_nothing_and_does_not_end);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
