/*
 * Tests of helpers/logwriter/logwriter.c: the real process loop, in a child, fed by a pipe. A disk that is full
 * is played by a limit of file size (the child's own) and by a small tmpfs where we are root.
 */
#include "sys_support.h"

#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>

#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/log/logrecord.h"
#include "lib/log/rotation.h"
#include "helpers/logwriter/logwriter.h"
#include "skip.h"

static struct err err;
static pid_t writer;
static int feed;
static const char *log_path;
static struct rotation rotation; /* of the next writer; each test has a process of its own */
static struct logwriter_settings settings; /* likewise */
static volatile time_t *clock_offset_s; /* shared with the writer; NULL: the real time */

/* Replaces the C library's function. */
int
clock_gettime(clockid_t id, struct timespec *ret)
{
	int r = (int)syscall(SYS_clock_gettime, id, ret);

	if (id == CLOCK_REALTIME && clock_offset_s)
		ret->tv_sec += *clock_offset_s;
	return r;
}

static void
start_writer_at(const char *name, rlim_t size_limit)
{
	static char path[PATH_MAX];
	struct rlimit limit = {.rlim_cur = size_limit, .rlim_max = RLIM_INFINITY};
	int ends[2], complaints;

	settings.path = log_path = strcpy(path, in_dir(name));
	settings.rotation = rotation;
	ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
	writer = fork();
	if (writer == 0) {
		complaints =
		    open(in_dir("complaints"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
		if (dup2(ends[0], 0) < 0 || dup2(complaints, 2) < 0)
			_exit(98);
		fd_close(&ends[1]);
		(void)setrlimit(RLIMIT_FSIZE, &limit);
		_exit(logwriter_main(&settings));
	}
	fd_close(&ends[0]);
	feed = ends[1];
}

static void
start_writer(rlim_t size_limit)
{
	start_writer_at("web.log", size_limit);
}

static void
say(const char *text)
{
	ck_assert_int_eq(fd_write_all(feed, text, strlen(text)), 0);
}

static int
end_writer(void)
{
	int status;

	fd_close(&feed);
	ck_assert_int_eq(waitpid(writer, &status, 0), writer);
	ck_assert(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static bool
log_is(const char *text)
{
	return access(log_path, F_OK) == 0 && strcmp(read_file(log_path), text) == 0;
}

/* State letter of the writer: S while it waits for input. */
static char
writer_state(void)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)writer);
	return strrchr(read_file(path), ')')[2];
}

static bool
writer_has_child(void)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)writer, (int)writer);
	return *read_file(path) != '\0';
}

/* Returns when the writer has taken everything and has come to rest. */
static void
settle(void)
{
	int waiting = 1;

	wait_until(ioctl(feed, FIONREAD, &waiting) == 0 && waiting == 0 && writer_state() == 'S');
}

START_TEST(lines_are_appended_whole)
{
	struct stat st;

	write_file(in_dir("web.log"), "old\n", 0640);
	start_writer(RLIM_INFINITY);
	say("one\ntwo\nthr");
	wait_until(log_is("old\none\ntwo\n"));
	say("ee\n");
	wait_until(log_is("old\none\ntwo\nthree\n"));
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_int_eq(stat(log_path, &st), 0);
}
END_TEST

START_TEST(new_log_is_not_for_everybody)
{
	struct stat st;

	(void)umask(0);
	start_writer(RLIM_INFINITY);
	say("last words");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(log_path), "last words\n");
	ck_assert_int_eq(stat(log_path, &st), 0);
	ck_assert_uint_eq(st.st_mode & 0777, 0640);
}
END_TEST

START_TEST(line_longer_than_the_buffer_passes)
{
	static char big[200001];
	const char *text;

	for (size_t i = 0; i < sizeof(big) - 1; i++)
		big[i] = (char)('a' + i % 23);
	start_writer(RLIM_INFINITY);
	say(big);
	say("\nnext\n");
	ck_assert_int_eq(end_writer(), 0);
	text = read_file(log_path);
	ck_assert_int_eq(strncmp(text, big, strlen(big)), 0);
	ck_assert_str_eq(text + strlen(big), "\nnext\n");
}
END_TEST

START_TEST(l4_reopens_on_usr1)
{
	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert_int_eq(rename(log_path, in_dir("web.log.1")), 0);
	say("two\n");
	wait_until(strcmp(read_file(in_dir("web.log.1")), "one\ntwo\n") == 0);
	ck_assert_int_eq(kill(writer, SIGUSR1), 0);
	wait_until(access(log_path, F_OK) == 0);
	say("three\n");
	wait_until(log_is("three\n"));
	ck_assert_int_eq(end_writer(), 0);
}
END_TEST

START_TEST(s7_failed_reopen_keeps_the_old_file)
{
	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert_int_eq(rename(log_path, in_dir("web.log.1")), 0);
	ck_assert_int_eq(symlink("planted", log_path), 0);
	ck_assert_int_eq(kill(writer, SIGUSR1), 0);
	wait_until(strstr(read_file(in_dir("complaints")), "symbolic link") != NULL);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(in_dir("web.log.1")), "one\ntwo\n");
	ck_assert_int_eq(access(in_dir("planted"), F_OK), -1);
}
END_TEST

START_TEST(signals_do_not_keep_it_from_the_last_words)
{
	static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGPIPE};

	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(access(log_path, F_OK) == 0 && log_is("one\n"));
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		ck_assert_int_eq(kill(writer, signals[i]), 0);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(log_path), "one\ntwo\n");
}
END_TEST

/* The limit of file size plays the full disk (EFBIG); lifting it, the one that heals. */
START_TEST(f7_lost_lines_are_counted_and_said_once)
{
	struct rlimit none = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
	const char *text, *notice;

	start_writer(10);
	say("12345\n");
	wait_until(log_is("12345\n"));
	say("abcdefgh\n");
	wait_until(log_is("12345\nabcd"));
	say("lost1\nlost2\n");
	say("lost3\n");
	wait_until(strlen(read_file(log_path)) == 10);
	settle();
	ck_assert_int_eq(prlimit(writer, RLIMIT_FSIZE, &none, NULL), 0);
	say("again\nand again\n");
	ck_assert_int_eq(end_writer(), 0);
	text = read_file(log_path);
	ck_assert_int_eq(strncmp(text, "12345\nabcd\n", 11), 0);
	notice = strstr(text, "4 lines lost: File too large\n");
	ck_assert_msg(notice != NULL, "%s", text);
	ck_assert_str_eq(strchr(notice, '\n'), "\nagain\nand again\n");
}
END_TEST

START_TEST(f7_full_disk_is_survived)
{
	static char filler[70000];
	char path[256], *text;
	int fd;

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=64k,mode=700"), 0);
	memset(filler, 'x', sizeof(filler));
	(void)snprintf(path, sizeof(path), "%s/filler", test_dir);
	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(access(log_path, F_OK) == 0 && log_is("one\n"));
	/* Opened after the fork: the writer must not hold what is removed below. */
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	while (write(fd, filler, 4096) > 0)
		;
	fd_close(&fd);
	filler[5000] = '\n';
	filler[5001] = '\0';
	say(filler);
	wait_until(strlen(read_file(log_path)) > 4000);
	settle();
	ck_assert_int_eq(unlink(path), 0);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	text = read_file(log_path);
	ck_assert_msg(strstr(text, " 1 line lost: No space left on device\ntwo\n") != NULL,
	    "%zu bytes, ending in \"%s\"", strlen(text), text + strspn(text + 4, "x") + 4);
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

/* 1,000 lines of 100 bytes: "web 17 xxx...". */
static void
say_lines(unsigned from)
{
	char line[101];

	for (unsigned i = from; i < from + 1000; i++) {
		memset(line, 'x', sizeof(line));
		line[snprintf(line, sizeof(line), "web %u ", i)] = 'x';
		memcpy(line + 99, "\n", 2);
		say(line);
	}
}

static bool
is_there(const char *name)
{
	return access(in_dir(name), F_OK) == 0;
}

/* Returns the number of the first line, and that the last one is whole. */
static unsigned
first_of(const char *name)
{
	const char *text = read_file(in_dir(name));
	unsigned number = 0;

	ck_assert_int_eq(sscanf(text, "web %u x", &number), 1);
	ck_assert_int_eq(text[strlen(text) - 1], '\n');
	ck_assert_uint_eq(strlen(text) % 100, 0);
	return number;
}

START_TEST(full_files_are_put_aside)
{
	rotation = (struct rotation){.bytes = 100000, .keep = 2};
	start_writer(RLIM_INFINITY);
	for (unsigned i = 0; i < 5; i++)
		say_lines(i * 1000);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_uint_gt(first_of("web.log"), first_of("web.log.1"));
	ck_assert_uint_gt(first_of("web.log.1"), first_of("web.log.2"));
	ck_assert(!is_there("web.log.3"));
	ck_assert_uint_le(strlen(read_file(in_dir("web.log.1"))), 100000);
}
END_TEST

START_TEST(nothing_is_kept_with_keep_0)
{
	rotation = (struct rotation){.bytes = 100000};
	write_file(in_dir("web.log.1"), "from before\n", 0640);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	say_lines(1000);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert(is_there("web.log") && !is_there("web.log.1"));
}
END_TEST

START_TEST(a_file_of_yesterday_is_put_aside)
{
	const struct timespec before[2] = {{.tv_sec = 1000000000}, {.tv_sec = 1000000000}};

	rotation = (struct rotation){.period = ROTATION_DAILY, .keep = 3};
	write_file(in_dir("web.log"), "old\n", 0640);
	ck_assert_int_eq(utimensat(AT_FDCWD, in_dir("web.log"), before, 0), 0);
	start_writer(RLIM_INFINITY);
	say("new\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(in_dir("web.log")), "new\n");
	ck_assert_str_eq(read_file(in_dir("web.log.1")), "old\n");
}
END_TEST

static void
say_at(time_t days, const char *text)
{
	*clock_offset_s = days * 24 * 3600;
	say(text);
	settle();
}

START_TEST(daily_rotation_survives_a_clock_that_jumps_ahead_and_back)
{
	clock_offset_s = mmap(NULL, sizeof(*clock_offset_s), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	rotation = (struct rotation){.period = ROTATION_DAILY, .keep = 9};
	start_writer(RLIM_INFINITY);
	say_at(0, "today\n");
	say_at(400, "next year\n");
	say_at(0, "today again\n");
	say_at(2, "soon\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(in_dir("web.log")), "soon\n");
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("web.log.1")), "today again\n"));
}
END_TEST

/* _i: 1 = the next line rotates the file. */
START_TEST(torn_line_of_an_earlier_writer_is_ended)
{
	const struct timespec before[2] = {{.tv_sec = 1000000000}, {.tv_sec = 1000000000}};

	rotation = (struct rotation){.period = _i ? ROTATION_DAILY : ROTATION_NO_PERIOD, .keep = 1};
	write_file(in_dir("web.log"), "one\ntw", 0640);
	ck_assert_int_eq(utimensat(AT_FDCWD, in_dir("web.log"), before, 0), 0);
	start_writer(RLIM_INFINITY);
	say("three\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(log_path), _i ? "three\n" : "one\ntw\nthree\n");
	if (_i)
		ck_assert_str_eq(read_file(in_dir("web.log.1")), "one\ntw\n");
}
END_TEST

/* Puts a gzip into PATH that creates the file "started", and then waits for the file "go". */
static void
use_slow_gzip(void)
{
	char text[2 * PATH_MAX];

	(void)snprintf(text, sizeof(text),
	    "#!/bin/sh\nPATH='%s'\ncat > input; echo >> started\n"
	    "until [ -e go ]; do sleep 0.02; done\nexec gzip -c < input\n",
	    getenv("PATH"));
	write_file(in_dir("gzip"), text, 0700);
	ck_assert_int_eq(setenv("PATH", test_dir, 1), 0);
}

START_TEST(files_that_rotate_while_gzip_is_busy_are_compressed_later)
{
	use_slow_gzip();
	rotation = (struct rotation){.bytes = 100000, .keep = 9, .compress = true};
	start_writer(RLIM_INFINITY);
	for (unsigned i = 0; i < 3; i++)
		say_lines(i * 1000);
	say("one more\n");
	settle();
	ck_assert(is_there("web.log.1") && is_there("web.log.2") && is_there("web.log.3"));
	write_file(in_dir("go"), "", 0600);
	wait_until(!is_there("web.log.1") && !is_there("web.log.2") && !is_there("web.log.3"));
	ck_assert(is_there("web.log.1.gz") && is_there("web.log.2.gz") && is_there("web.log.3.gz"));
	ck_assert_int_eq(end_writer(), 0);
}
END_TEST

START_TEST(new_writer_compresses_what_the_last_one_left)
{
	rotation = (struct rotation){.bytes = 100000, .keep = 9, .compress = true};
	write_file(in_dir("web.log.1"), "unpacked by hand\n", 0640);
	write_file(in_dir("web.log.1.gz"), "its original", 0640);
	write_file(in_dir("web.log.2"), "left over\n", 0640);
	start_writer(RLIM_INFINITY);
	wait_until(is_there("web.log.2.gz") && !is_there("web.log.2"));
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(in_dir("web.log.1.gz")), "its original");
}
END_TEST

/* _i: 0 = somebody appends to the rotated file, 1 = another writer takes the name of gzip's output. */
START_TEST(file_stays_plain_if_somebody_interferes_with_gzip)
{
	int fd;

	use_slow_gzip();
	rotation = (struct rotation){.bytes = 100000, .keep = 9, .compress = true};
	write_file(in_dir("web.log.1"), "old\n", 0640);
	start_writer(RLIM_INFINITY);
	wait_until(is_there("started"));
	if (_i == 1)
		ck_assert_int_eq(unlink(in_dir("web.log.gz.part")), 0);
	fd = open(in_dir(_i == 0 ? "web.log.1" : "web.log.gz.part"),
	    O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	ck_assert_int_eq(fd_write_all(fd, "late\n", 5), 0);
	fd_close(&fd);
	write_file(in_dir("go"), "", 0600);
	wait_until(!writer_has_child());
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(in_dir("web.log.1")), _i == 0 ? "old\nlate\n" : "old\n");
	ck_assert(!is_there("web.log.1.gz"));
	ck_assert_int_eq(is_there("web.log.gz.part"), _i == 1);
}
END_TEST

START_TEST(full_files_become_small)
{
	rotation = (struct rotation){.bytes = 100000, .keep = 9, .compress = true};
	start_writer(RLIM_INFINITY);
	say_lines(0);
	say("one more\n");
	wait_until(is_there("web.log.1.gz") && !is_there("web.log.1"));
	ck_assert(!is_there("web.log.gz.part"));
	ck_assert_int_eq(memcmp(read_file(in_dir("web.log.1.gz")), "\x1f\x8b", 2), 0);
	/* It moves on with the others. */
	say_lines(0);
	wait_until(is_there("web.log.2.gz"));
	ck_assert_int_eq(end_writer(), 0);
}
END_TEST

/* Who moves the file without telling the writer does not lose what it writes next. */
START_TEST(somebody_else_may_rotate_too)
{
	rotation = (struct rotation){.bytes = 100000, .keep = 9};
	start_writer(RLIM_INFINITY);
	say("first\n");
	wait_until(log_is("first\n"));
	ck_assert_int_eq(rename(log_path, in_dir("web.log.old")), 0);
	write_file(log_path, "theirs\n", 0640);
	say("web 0\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_int_eq(strncmp(read_file(in_dir("web.log")), "theirs\nweb ", 11), 0);
	ck_assert(!is_there("web.log.1"));
}
END_TEST

static void
assert_like_the_first_file(const char *name, mode_t mode)
{
	struct stat st;

	ck_assert_int_eq(stat(in_dir(name), &st), 0);
	ck_assert_uint_eq(st.st_mode & 0777, mode);
	ck_assert_uint_eq(st.st_uid, geteuid() == 0 ? NOBODY : geteuid());
	ck_assert_uint_eq(st.st_gid, geteuid() == 0 ? NOBODY : getegid());
}

START_TEST(rotation_keeps_mode_owner_and_group)
{
	const mode_t mode = _i == 0 ? 0600 : 0664;

	rotation = (struct rotation){.bytes = 100000, .keep = 9, .compress = true};
	write_file(in_dir("web.log"), "", 0600);
	ck_assert_int_eq(chmod(in_dir("web.log"), mode), 0);
	if (geteuid() == 0)
		ck_assert_int_eq(chown(in_dir("web.log"), NOBODY, NOBODY), 0);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	say("one more\n");
	wait_until(is_there("web.log.1.gz"));
	ck_assert_int_eq(end_writer(), 0);
	assert_like_the_first_file("web.log", mode);
	assert_like_the_first_file("web.log.1.gz", mode);
}
END_TEST

static const struct {
	bool is_module, has_logger;
	unsigned keep;
	const char *rotated;
} openers[] = {
    {true, true, 9, "web.log.brood.1"},
    {true, true, 0, NULL},
    {true, false, 9, "web.log.brood.1"},
    {false, true, 9, "web.log.1"},
};

START_TEST(only_the_module_leaves_an_open_file_in_place)
{
	bool stays = openers[_i].is_module && openers[_i].has_logger;
	struct stat before, after;
	int logger;

	rotation = (struct rotation){
	    .bytes = 100000, .keep = openers[_i].keep, .is_module = openers[_i].is_module};
	write_file(in_dir("web.log"), "", 0600);
	ck_assert_int_eq(chmod(in_dir("web.log"), 0664), 0);
	if (geteuid() == 0)
		ck_assert_int_eq(chown(in_dir("web.log"), NOBODY, NOBODY), 0);
	logger = open(in_dir("web.log"), O_WRONLY | O_APPEND | O_CLOEXEC);
	ck_assert_int_eq(fstat(logger, &before), 0);
	if (!openers[_i].has_logger) {
		stays = fcntl(logger, F_SETLEASE, F_WRLCK) < 0; /* a container lacks CAP_LEASE */
		fd_close(&logger);
	}
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	say("one more\n");
	ck_assert_int_eq(end_writer(), 0);
	fd_close(&logger);
	ck_assert_int_eq(stat(in_dir("web.log"), &after), 0);
	ck_assert_int_eq(after.st_ino == before.st_ino, stays);
	ck_assert_str_eq(read_file(in_dir("web.log")), "one more\n");
	assert_like_the_first_file("web.log", 0664);
	if (!openers[_i].rotated) {
		ck_assert(!is_there("web.log.brood.1"));
		return;
	}
	ck_assert_uint_eq(strlen(read_file(in_dir(openers[_i].rotated))), 100000);
	assert_like_the_first_file(openers[_i].rotated, 0664);
}
END_TEST

START_TEST(failed_copy_keeps_the_original)
{
	int logger;

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=160k,mode=700"), 0);
	rotation = (struct rotation){.bytes = 100000, .keep = 2, .is_module = true};
	logger = open(in_dir("web.log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	say("one more\n");
	ck_assert_int_eq(end_writer(), 0);
	fd_close(&logger);
	ck_assert_uint_eq(strlen(read_file(in_dir("web.log"))), 100009);
	ck_assert(!is_there("web.log.brood.1"));
	ck_assert(!is_there("web.log.brood.part"));
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "keeping the file"));
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

/* inotify stops the writer as it names the copy, which is after the slow part and before the truncation. */
START_TEST(line_that_is_logged_during_a_copy_is_kept)
{
	int logger = open(in_dir("web.log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	int watch, status;

	rotation = (struct rotation){.bytes = 100000, .keep = 3, .is_module = true};
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	watch = inotify_init1(IN_CLOEXEC);
	ck_assert_int_ge(inotify_add_watch(watch, test_dir, IN_MOVED_TO), 0);
	ck_assert_int_eq(fcntl(watch, F_SETOWN, writer), 0);
	ck_assert_int_eq(fcntl(watch, F_SETSIG, SIGSTOP), 0);
	ck_assert_int_eq(fcntl(watch, F_SETFL, O_ASYNC), 0);
	say("after\n");
	ck_assert_int_eq(waitpid(writer, &status, WUNTRACED), writer);
	ck_assert(WIFSTOPPED(status));
	fd_close(&watch);
	ck_assert_int_eq(fd_write_all(logger, "meanwhile\n", 10), 0);
	ck_assert_int_eq(kill(writer, SIGCONT), 0);
	ck_assert_int_eq(end_writer(), 0);
	fd_close(&logger);
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("web.log.brood.1")), "\nmeanwhile\n"));
	ck_assert_str_eq(read_file(in_dir("web.log")), "after\n");
}
END_TEST

START_TEST(copy_that_cannot_fit_costs_no_older_file)
{
	int logger;

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=160k,mode=700"), 0);
	rotation = (struct rotation){.bytes = 100000, .keep = _i == 0 ? 2 : 30, .is_module = true};
	write_file(in_dir("web.log.brood.1"), "newer\n", 0600);
	write_file(in_dir("web.log.brood.2.gz"), "older\n", 0600);
	logger = open(in_dir("web.log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	say("one more\n");
	ck_assert_int_eq(end_writer(), 0);
	fd_close(&logger);
	ck_assert_uint_eq(strlen(read_file(in_dir("web.log"))), 100009);
	ck_assert(is_there("web.log.brood.1") && is_there("web.log.brood.2.gz"));
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "keeping the file"));
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

/* The file starts with a hole, as after a power cut. That one says nothing about the logger. */
START_TEST(file_is_renamed_only_if_its_logger_does_not_append)
{
	bool appends = _i == 0;
	int logger =
	    open(in_dir("web.log"), O_WRONLY | O_CREAT | O_CLOEXEC | (appends ? O_APPEND : 0), 0600);
	struct stat held, named;

	rotation = (struct rotation){.bytes = 100000, .keep = 3, .is_module = true};
	ck_assert_int_eq(ftruncate(logger, 5000000), 0);
	ck_assert_int_eq(lseek(logger, 0, SEEK_END), 5000000);
	start_writer(RLIM_INFINITY);
	for (int i = 0; i < 5; i++) {
		ck_assert_int_eq(fd_write_all(logger, "own\n", 4), 0);
		say("printed\n");
		settle();
	}
	ck_assert_int_eq(end_writer(), 0);
	ck_assert(!is_there("web.log.brood.3"));
	ck_assert_int_eq(fstat(logger, &held), 0);
	ck_assert_int_eq(stat(in_dir(appends ? "web.log" : "web.log.brood.1"), &named), 0);
	ck_assert_uint_eq(held.st_ino, named.st_ino);
	fd_close(&logger);
}
END_TEST

START_TEST(copy_uses_only_the_space_of_expired_files)
{
	bool has_expired = _i == 0;
	int logger;

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=256k,mode=700"), 0);
	rotation = (struct rotation){.bytes = 100000, .keep = has_expired ? 1 : 30, .is_module = true};
	write_file(in_dir("web.log.brood.1"), "", 0600);
	logger = open(in_dir("web.log.brood.1"), O_WRONLY | O_CLOEXEC);
	ck_assert_int_eq(posix_fallocate(logger, 0, 100000), 0);
	fd_close(&logger);
	logger = open(in_dir("web.log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	say("one more\n");
	ck_assert_int_eq(end_writer(), 0);
	fd_close(&logger);
	ck_assert_uint_eq(strlen(read_file(in_dir("web.log"))), has_expired ? 9 : 100009);
	ck_assert_uint_eq(strlen(read_file(in_dir("web.log.brood.1"))), has_expired ? 100000 : 0);
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

START_TEST(deleted_file_is_created_again_without_losing_a_line)
{
	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert_int_eq(unlink(log_path), 0);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert(log_is("two\n"));
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "was deleted"));
}
END_TEST

START_TEST(moved_file_is_created_again)
{
	start_writer(RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert_int_eq(rename(log_path, in_dir("moved.log")), 0);
	wait_until((say("more\n"), is_there("web.log")));
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_int_eq(strncmp(read_file(in_dir("web.log")), "more\n", 5), 0);
}
END_TEST

START_TEST(rotation_continues_while_a_link_leads_nowhere)
{
	rotation = (struct rotation){.bytes = 150000, .keep = 1};
	ck_assert(mkdir(in_dir("1"), 0755) == 0 && symlink("1", in_dir("current")) == 0);
	start_writer_at("current/web.log", RLIM_INFINITY);
	say_lines(0);
	settle();
	ck_assert_int_eq(unlink(in_dir("current")), 0);
	for (unsigned i = 1; i < 5; i++)
		say_lines(i * 1000);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert(is_there("1/web.log"));
	ck_assert_uint_gt(first_of("1/web.log"), first_of("1/web.log.1"));
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("1/web.log")), "web 4999 "));
}
END_TEST

START_TEST(fallback_takes_over_from_a_deleted_directory)
{
	char fallback[PATH_MAX];

	settings.fallback = strcpy(fallback, in_dir("2/web.log"));
	ck_assert(mkdir(in_dir("1"), 0755) == 0 && mkdir(in_dir("2"), 0755) == 0);
	start_writer_at("1/web.log", RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert(unlink(log_path) == 0 && rmdir(in_dir("1")) == 0);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(fallback), "two\n");
}
END_TEST

START_TEST(lost_notice_counts_for_the_lines_that_it_names)
{
	struct rlimit none = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
	struct logrecord r = {.mark = LOGRECORD_MARK, .app = "web", .lost = 40};

	settings.lost = 2;
	start_writer(0);
	ck_assert_int_eq(fd_write_all(feed, (const char *)&r, sizeof(r)), 0);
	settle();
	ck_assert_int_eq(prlimit(writer, RLIMIT_FSIZE, &none, NULL), 0);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_ptr_nonnull(strstr(read_file(log_path), " 42 lines lost: File too large\n"));
}
END_TEST

START_TEST(lines_for_a_deleted_directory_are_counted_as_lost)
{
	ck_assert_int_eq(mkdir(in_dir("log"), 0755), 0);
	start_writer_at("log/web.log", RLIM_INFINITY);
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert(unlink(log_path) == 0 && rmdir(in_dir("log")) == 0);
	say("two\nthree\n");
	settle();
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "dropping log lines"));
	ck_assert_int_eq(mkdir(in_dir("log"), 0755), 0);
	say("four\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_ptr_nonnull(
	    strstr(read_file(log_path), "2 lines lost: No such file or directory\nfour\n"));
}
END_TEST

/* _i: 0 = the latest lines are in the current file, 1 = the next line rotates it. */
START_TEST(full_disk_keeps_the_latest_lines)
{
	static const char block[4096];
	int fd;

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=256k,mode=700"), 0);
	rotation = (struct rotation){.bytes = _i == 0 ? 50000000 : 100000, .keep = 9};
	start_writer(RLIM_INFINITY);
	say_lines(0);
	settle();
	fd = open(in_dir("filler"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	while (write(fd, block, sizeof(block)) > 0)
		;
	fd_close(&fd);
	say_lines(1000);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_int_eq(
	    strncmp(read_file(in_dir(_i == 0 ? "web.log" : "web.log.1")), "web 0 x", 7), 0);
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

/* _i: 1 = under pm2-logrotate. */
START_TEST(full_disk_costs_no_rotated_file)
{
	const char *rotated = _i ? "web.log.brood.1" : "web.log.1";

	if (!own_mounts())
		return;
	ck_assert_int_eq(mount("tmpfs", test_dir, "tmpfs", 0, "size=128k,mode=700"), 0);
	rotation = (struct rotation){.bytes = 50000000, .keep = 9, .is_module = _i};
	write_file(in_dir(rotated), "history\n", 0600);
	write_file(in_dir("complaints"), "keeps a block free for them\n", 0600);
	start_writer(RLIM_INFINITY);
	say_lines(0);
	say_lines(1000);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "dropping log lines"));
	ck_assert(is_there(rotated));
	(void)umount2(test_dir, MNT_DETACH);
}
END_TEST

START_TEST(dash_copies_to_standard_output)
{
	int ends[2], out;

	log_path = in_dir("out");
	ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
	writer = fork();
	if (writer == 0) {
		out = open(log_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
		if (dup2(ends[0], 0) < 0 || dup2(out, 1) < 0)
			_exit(98);
		fd_close(&ends[1]);
		_exit(logwriter_main(&(struct logwriter_settings){.path = "-"}));
	}
	fd_close(&ends[0]);
	feed = ends[1];
	say("one\n");
	wait_until(log_is("one\n"));
	ck_assert_int_eq(kill(writer, SIGUSR1), 0);
	say("two\n");
	ck_assert_int_eq(end_writer(), 0);
	ck_assert_str_eq(read_file(log_path), "one\ntwo\n");
}
END_TEST

START_TEST(records_get_their_form)
{
	struct logrecord r = {.mark = LOGRECORD_MARK, .app = "web", .form = LOGRECORD_RAW};
	char bytes[sizeof(r) + 8];

	r.len = 8;
	memcpy(bytes, &r, sizeof(r));
	memcpy(bytes + sizeof(r), "one\ntwo\n", 8);
	start_writer(RLIM_INFINITY);
	say("text\n");
	/* The writer waits for the rest of the record. */
	ck_assert_int_eq(fd_write_all(feed, bytes, 10), 0);
	wait_until(access(log_path, F_OK) == 0 && log_is("text\n"));
	settle();
	ck_assert_int_eq(fd_write_all(feed, bytes + 10, sizeof(bytes) - 10), 0);
	wait_until(log_is("text\none\ntwo\n"));
	/* A record that is not complete is left to the next writer. */
	ck_assert_int_eq(fd_write_all(feed, bytes, sizeof(bytes) - 1), 0);
	ck_assert_int_eq(end_writer(), 0);
	ck_assert(log_is("text\none\ntwo\n"));
}
END_TEST

START_TEST(path_that_cannot_be_opened_ends_the_start)
{
	ck_assert_int_eq(mkdir(in_dir("web.log"), 0700), 0);
	start_writer(RLIM_INFINITY);
	ck_assert_int_eq(end_writer(), 73);
	ck_assert_ptr_nonnull(strstr(read_file(in_dir("complaints")), "Is a directory"));
}
END_TEST

START_TEST(x1_check_refuses_what_is_no_plain_file)
{
	ck_assert_int_eq(logwriter_check(in_dir("new.log"), 0, &err), 0);
	ck_assert_int_eq(access(in_dir("new.log"), F_OK), 0);
	ck_assert_int_eq(symlink("new.log", in_dir("link.log")), 0);
	ck_assert_int_eq(logwriter_check(in_dir("link.log"), 0, &err), -ELOOP);
	ck_assert_int_eq(symlink("missing", in_dir("dangling.log")), 0);
	ck_assert_int_eq(logwriter_test(in_dir("dangling.log"), 0, &err), -ELOOP);
	ck_assert_int_eq(link(in_dir("new.log"), in_dir("hard.log")), 0);
	ck_assert_int_eq(logwriter_check(in_dir("hard.log"), 0, &err), -EPERM);
	ck_assert_int_eq(mkfifo(in_dir("fifo"), 0600), 0);
	ck_assert_int_lt(logwriter_check(in_dir("fifo"), 0, &err), 0);
	ck_assert_int_eq(logwriter_check("/dev/null", 0, &err), -EINVAL);
	ck_assert_int_eq(logwriter_check(in_dir("no/such"), 0, &err), -ENOENT);
	ck_assert_ptr_nonnull(strstr(err.text, "make the directory first"));
}
END_TEST

START_TEST(missing_directories_can_be_created)
{
	ck_assert_int_eq(logwriter_make_directory(in_dir("a//b/web.log"), 0, &err), 0);
	ck_assert_int_eq(logwriter_make_directory(in_dir("a/b/web.log"), 0, &err), 0);
	ck_assert_int_eq(logwriter_check(in_dir("a/b/web.log"), 0, &err), 0);
	ck_assert_int_eq(logwriter_make_directory(in_dir("a/b/web.log/c/x"), 0, &err), -ENOTDIR);
	if (skip_without("users"))
		return;
	ck_assert_int_eq(chown(in_dir("a"), NOBODY, NOBODY), 0);
	ck_assert_int_eq(symlink("b", in_dir("a/link")), 0);
	ck_assert_int_eq(logwriter_make_directory(in_dir("a/link/c/web.log"), 0, &err), -EPERM);
	ck_assert_int_lt(access(in_dir("a/b/c"), F_OK), 0);
}
END_TEST

START_TEST(x1_root_writes_where_nobody_can_lead_it_elsewhere)
{
	if (skip_without("users"))
		return;
	ck_assert_int_eq(chmod(test_dir, 01777), 0);
	ck_assert_int_eq(logwriter_check(in_dir("web.log"), 0, &err), -EPERM);
	ck_assert_ptr_nonnull(strstr(err.text, "refusing to log as root in a directory"));
	ck_assert_int_eq(chmod(test_dir, 0755), 0);
	ck_assert_int_eq(logwriter_check(in_dir("web.log"), 0, &err), 0);
	ck_assert_int_eq(mkdir(in_dir("logs"), 0755), 0);
	ck_assert_int_eq(chown(in_dir("logs"), NOBODY, NOBODY), 0);
	ck_assert_int_eq(logwriter_check(in_dir("logs/web.log"), 0, &err), 0);
	/* as /var/log of Ubuntu, where the group syslog may write */
	ck_assert_int_eq(chown(in_dir("logs"), 0, NOBODY), 0);
	ck_assert_int_eq(chmod(in_dir("logs"), 0775), 0);
	ck_assert_int_eq(logwriter_check(in_dir("logs/web.log"), 0, &err), 0);
	ck_assert_int_eq(symlink("logs", in_dir("link")), 0);
	ck_assert_int_eq(chmod(in_dir("logs"), 0755), 0);
	ck_assert_int_eq(logwriter_check(in_dir("link/web.log"), 0, &err), 0);
	ck_assert_int_eq(chown(test_dir, NOBODY, NOBODY), 0);
	ck_assert_int_eq(logwriter_check(in_dir("logs/web.log"), 0, &err), 0);
	ck_assert_int_eq(logwriter_check(in_dir("link/web.log"), 0, &err), -EPERM);
	ck_assert_int_eq(logwriter_test(in_dir("link/other.log"), 0, &err), -EPERM);
	ck_assert_ptr_nonnull(strstr(err.text, "use the real path"));
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("logwriter");

	tcase_add_test(t, lines_are_appended_whole);
	tcase_add_test(t, new_log_is_not_for_everybody);
	tcase_add_test(t, line_longer_than_the_buffer_passes);
	tcase_add_test(t, l4_reopens_on_usr1);
	tcase_add_test(t, s7_failed_reopen_keeps_the_old_file);
	tcase_add_test(t, signals_do_not_keep_it_from_the_last_words);
	tcase_add_test(t, f7_lost_lines_are_counted_and_said_once);
	tcase_add_test(t, f7_full_disk_is_survived);
	tcase_add_test(t, full_files_are_put_aside);
	tcase_add_test(t, nothing_is_kept_with_keep_0);
	tcase_add_test(t, a_file_of_yesterday_is_put_aside);
	tcase_add_test(t, full_files_become_small);
	tcase_add_test(t, somebody_else_may_rotate_too);
	tcase_add_test(t, daily_rotation_survives_a_clock_that_jumps_ahead_and_back);
	tcase_add_loop_test(t, torn_line_of_an_earlier_writer_is_ended, 0, 2);
	tcase_add_test(t, files_that_rotate_while_gzip_is_busy_are_compressed_later);
	tcase_add_test(t, new_writer_compresses_what_the_last_one_left);
	tcase_add_loop_test(t, file_stays_plain_if_somebody_interferes_with_gzip, 0, 2);
	tcase_add_loop_test(t, full_disk_costs_no_rotated_file, 0, 2);
	tcase_add_loop_test(t, full_disk_keeps_the_latest_lines, 0, 2);
	tcase_add_loop_test(t, rotation_keeps_mode_owner_and_group, 0, 2);
	tcase_add_loop_test(
	    t, only_the_module_leaves_an_open_file_in_place, 0, sizeof(openers) / sizeof(*openers));
	tcase_add_test(t, failed_copy_keeps_the_original);
	tcase_add_test(t, line_that_is_logged_during_a_copy_is_kept);
	tcase_add_loop_test(t, copy_that_cannot_fit_costs_no_older_file, 0, 2);
	tcase_add_loop_test(t, file_is_renamed_only_if_its_logger_does_not_append, 0, 2);
	tcase_add_loop_test(t, copy_uses_only_the_space_of_expired_files, 0, 2);
	tcase_add_test(t, deleted_file_is_created_again_without_losing_a_line);
	tcase_add_test(t, moved_file_is_created_again);
	tcase_add_test(t, rotation_continues_while_a_link_leads_nowhere);
	tcase_add_test(t, lines_for_a_deleted_directory_are_counted_as_lost);
	tcase_add_test(t, fallback_takes_over_from_a_deleted_directory);
	tcase_add_test(t, lost_notice_counts_for_the_lines_that_it_names);
	tcase_add_test(t, dash_copies_to_standard_output);
	tcase_add_test(t, records_get_their_form);
	tcase_add_test(t, path_that_cannot_be_opened_ends_the_start);
	tcase_add_test(t, x1_check_refuses_what_is_no_plain_file);
	tcase_add_test(t, missing_directories_can_be_created);
	tcase_add_test(t, x1_root_writes_where_nobody_can_lead_it_elsewhere);
	return support_main("logwriter", t);
}
