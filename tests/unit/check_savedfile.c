/*
 * check_savedfile: a shared file that was saved by renaming survives its move to the clone, whatever happens at any
 * system call. Release 1 is being replaced by release 2.
 */
#include <check.h>
#include <glob.h>
#include <signal.h>
#include <sys/ptrace.h>

#include "brood/releases/fileswap.h"
#include "brood/releases/savedfile.h"
#include "brood/releases/shared.h"
#include "brood/releases/tree.h"
#include "lib/client/rpcclient.h"
#include "lib/conf/conf.h"
#include "lib/util/fd.h"
#include "lib/util/str.h"
#include "run_suite.h"
#include "skip.h"

#define STATE "data/state"
#define NEVER (-1)

enum { CLONE, OLD, NEW };

static struct catalog_entry entries[] = {{.number = OLD}, {.number = NEW}};
static struct store store = {.catalog = {.entries = entries, .len = 2}};
static const struct conf_releases section = {
    .shared = {.items = (char *[]){STATE, NULL}, .len = 1}};
static const struct saver old = {OLD, &section}, new = {NEW, &section};
static char root[64];
static time_t now;

/* The many calls of fsync() are free in memory. */
static void
set_up(void)
{
	(void)snprintf(root, sizeof(root), "%s/brood.XXXXXX",
	    access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	ck_assert_ptr_nonnull(mkdtemp(root));
	ck_assert_int_eq(chdir(root), 0);
	ck_assert_int_eq(mkdir("shop", 0755), 0);
	ck_assert_int_eq(mkdir("shop.brood", 0755), 0);
	(void)snprintf(store.clone, sizeof(store.clone), "%s/shop", root);
	(void)snprintf(store.top, sizeof(store.top), "%s/shop.brood", root);
}

static void
tear_down(void)
{
	(void)umount2(store.clone, MNT_DETACH);
	(void)umount2(store.top, MNT_DETACH);
	(void)tree_remove(AT_FDCWD, root);
}

/* Returns false if the test is skipped. */
static bool
mount_own_disks(void)
{
	if (!own_mounts())
		return false;
	ck_assert_int_eq(
	    mount("tmpfs", store.clone, "tmpfs", 0, "size=64k,nr_inodes=32,mode=755"), 0);
	ck_assert_int_eq(
	    mount("tmpfs", store.top, "tmpfs", 0, "size=64k,nr_inodes=32,mode=755"), 0);
	return true;
}

/* Each write is a second later than the previous one, and than any copy that a killed call has left. */
static void
write_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

	now = (now ? now : time(NULL) + 3600) + 1;
	ck_assert_int_eq(fd_write_all(fd, text, strlen(text)), 0);
	ck_assert_int_eq(futimens(fd, (struct timespec[]){{.tv_sec = now}, {.tv_sec = now}}), 0);
	fd_close(&fd);
}

static void
save(unsigned release, const char *text)
{
	const struct store_path next = shared_path(&store, release, STATE ".next");

	write_file(next.text, text);
	ck_assert_int_eq(rename(next.text, shared_path(&store, release, STATE).text), 0);
}

static bool
file_has(const char *path, const char *expected)
{
	struct str text = {0};
	bool has = tree_read_file(path, &text) == 0 && strcmp(str_text(&text), expected) == 0;

	str_free(&text);
	return has;
}

static bool
sees(unsigned release, const char *expected)
{
	return file_has(shared_path(&store, release, STATE).text, expected);
}

/* Returns the number of matching files that have the text, or of all for NULL. */
static size_t
count_files(const char *pattern, const char *text)
{
	size_t count = 0;
	glob_t found;

	if (glob(pattern, 0, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc; i++)
		count += !text || file_has(found.gl_pathv[i], text);
	globfree(&found);
	return count;
}

static bool
is_kept(const char *text)
{
	return count_files("shop.brood/replaced/*/*/" STATE, text) > 0;
}

static bool
links_to_clone(unsigned release)
{
	char target[PATH_MAX] = "";

	return readlink(shared_path(&store, release, STATE).text, target, sizeof(target) - 1) > 0 &&
	       strcmp(target, shared_path(&store, CLONE, STATE).text) == 0;
}

static int
follow(void)
{
	struct failure f = {0};
	int r = savedfile_follow(&store, old, new, &f);

	failure_done(&f);
	return r;
}

static int
settle(void)
{
	struct failure f = {0};
	int r = savedfile_settle(&store, new, old, &f);

	failure_done(&f);
	return r;
}

static void
create_project(void)
{
	static const char *const directories[] = {"shop/data", "shop.brood/releases",
	    "shop.brood/releases/1", "shop.brood/releases/1/data", "shop.brood/releases/2",
	    "shop.brood/releases/2/data", NULL};
	struct failure f = {0};

	(void)tree_remove(AT_FDCWD, "shop.brood/replaced");
	for (const char *const *path = directories; *path; path++) {
		ck_assert_int_eq(tree_remove(AT_FDCWD, *path), 0);
		ck_assert_int_eq(mkdir(*path, 0755), 0);
	}
	save(CLONE, "stale");
	ck_assert_int_eq(shared_link(&store, &section, OLD, &f), 0);
	ck_assert_int_eq(shared_link(&store, &section, NEW, &f), 0);
}

/* The old app saves as it stops. */
static void
run_trial(void)
{
	create_project();
	ck_assert_int_eq(follow(), 0);
	save(OLD, "saved");
	ck_assert(sees(NEW, "saved"));
}

static void
expect_settled(const char *text)
{
	ck_assert_int_eq(settle(), 0);
	ck_assert(sees(CLONE, text) && links_to_clone(OLD) && links_to_clone(NEW));
	ck_assert_uint_eq(count_files("shop/data/" FILESWAP_PREFIX "*", NULL), 0);
	ck_assert_uint_eq(count_files("shop.brood/releases/*/data/" FILESWAP_PREFIX "*", NULL), 0);
}

/* Lets a traced child run until it enters or leaves a system call. Returns false if it has exited. */
static bool
step(pid_t pid)
{
	int status;

	if (ptrace(PTRACE_SYSCALL, pid, NULL, NULL) < 0 || waitpid(pid, &status, 0) != pid)
		abort();
	return WIFSTOPPED(status);
}

/* Runs fn in a child. Calls meddle, which may be NULL, before the system call `at`, and kills the child that many
 * calls later. Returns false if fn has ended before that call. */
static bool
interrupt(int (*fn)(void), int at, void (*meddle)(void), int kill_after)
{
	pid_t pid = fork();
	bool is_alive = true;

	if (pid == 0) {
		if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0 && raise(SIGSTOP) == 0)
			(void)fn();
		_exit(EXIT_SUCCESS);
	}
	ck_assert_int_eq(waitpid(pid, NULL, WUNTRACED), pid);
	for (int i = 0; is_alive && i < 2 * at + 1; i++)
		is_alive = step(pid);
	if (!is_alive)
		return false;
	if (meddle)
		meddle();
	for (int i = 0; is_alive && i < 2 * kill_after; i++)
		is_alive = step(pid);
	if (is_alive) {
		ck_assert_int_eq(kill_after == NEVER ? ptrace(PTRACE_DETACH, pid, NULL, NULL)
		                                     : kill(pid, SIGKILL),
		    0);
		ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
	}
	return true;
}

/* In the loops, _i is 1 if the store is on another file system than the clone. */

START_TEST(a_kill_at_any_system_call_loses_neither_copy)
{
	int at = 0;

	if (_i == 1 && !mount_own_disks())
		return;
	for (create_project(); interrupt(follow, at++, NULL, 0); create_project()) {
		ck_assert(sees(OLD, "stale") && sees(NEW, "stale"));
		expect_settled("stale");
	}
	ck_assert_int_gt(at, 10);
	at = 0;
	for (run_trial(); interrupt(settle, at++, NULL, 0); run_trial()) {
		ck_assert_msg(sees(NEW, "saved"), "after call %d", at);
		ck_assert(sees(CLONE, "stale") || (sees(CLONE, "saved") && is_kept("stale")));
		expect_settled("saved");
		ck_assert(is_kept("stale"));
	}
	ck_assert_int_gt(at, 50);
}
END_TEST

static void
save_in_new(void)
{
	save(NEW, "latest");
}

static void
save_in_old(void)
{
	save(OLD, "latest");
}

static void
write_in_new(void)
{
	write_file(shared_path(&store, NEW, STATE).text, "latest");
}

static void
save_in_clone(void)
{
	save(CLONE, "latest");
}

static void
write_in_clone(void)
{
	write_file(shared_path(&store, CLONE, STATE).text, "latest");
}

/* Opening the file would wait for the lease of the stopped child. */
static void
write_unless_leased(void)
{
	int fd = open(shared_path(&store, NEW, STATE).text, O_WRONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		save_in_new();
	else
		write_in_new();
	fd_close(&fd);
}

static const struct {
	void (*meddle)(void);
	int kill_after;
} races[] = {
    {save_in_new, NEVER},
    {save_in_old, NEVER},
    {write_unless_leased, NEVER},
    {save_in_clone, NEVER},
    {write_in_clone, NEVER},
    {save_in_new, 1},
    {save_in_old, 1},
};

START_TEST(a_save_at_any_system_call_wins)
{
	int at = 0;

	if (_i % 2 == 1 && !mount_own_disks())
		return;
	run_trial();
	for (; interrupt(settle, at, races[_i / 2].meddle, races[_i / 2].kill_after); at++) {
		ck_assert_int_eq(settle(), 0);
		ck_assert_msg(sees(NEW, "latest"), "before call %d", at);
		run_trial();
	}
	ck_assert_int_gt(at, 50);
}
END_TEST

/* Takes all blocks or all inodes. */
static void
fill_disk(const char *directory, bool by_inodes, int spared)
{
	static const char block[4096];
	char path[PATH_MAX];
	int count = 0, r = 0;

	for (; r == 0; count++) {
		int fd;

		(void)snprintf(path, sizeof(path), "%s/data%d", directory, count);
		fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
		r = fd < 0 ? -1 : fd_write_all(fd, block, by_inodes ? 0 : sizeof(block));
		fd_close(&fd);
	}
	for (int i = 1; i <= spared + 1; i++) {
		(void)snprintf(path, sizeof(path), "%s/data%d", directory, count - i);
		(void)unlink(path);
	}
}

static void
free_disk(const char *directory)
{
	char path[PATH_MAX];

	for (int i = 0; i < 32; i++) {
		(void)snprintf(path, sizeof(path), "%s/data%d", directory, i);
		(void)unlink(path);
	}
}

START_TEST(on_a_full_disk_the_file_stays_in_the_old_release)
{
	const char *disk = _i % 2 ? store.clone : store.top;
	int spared = 0;

	if (!mount_own_disks())
		return;
	for (;; spared++) {
		run_trial();
		fill_disk(disk, _i / 2, spared);
		if (settle() == 0)
			break;
		ck_assert(sees(NEW, "saved") && savedfile_leads_through(&store, NEW, STATE, OLD));
		ck_assert(sees(CLONE, "stale") || is_kept("stale"));
		free_disk(disk);
		expect_settled("saved");
	}
	ck_assert_int_gt(spared, 0);
	ck_assert(sees(NEW, "saved") && sees(CLONE, "saved") && is_kept("stale"));
}
END_TEST

START_TEST(a_full_disk_stops_a_switch_only_if_the_clone_is_stale)
{
	if (!mount_own_disks())
		return;
	create_project();
	fill_disk(store.top, true, 0);
	ck_assert_int_eq(follow(), 0);
	free_disk(store.top);
	save(OLD, "saved");
	fill_disk(store.top, true, 0);
	ck_assert_int_eq(follow(), -1);
}
END_TEST

START_TEST(an_open_file_is_moved_but_never_copied)
{
	int fd;

	if (_i == 1 && !mount_own_disks())
		return;
	run_trial();
	fd = open(shared_path(&store, NEW, STATE).text, O_WRONLY | O_APPEND | O_CLOEXEC);
	ck_assert_int_eq(settle(), _i == 1 ? -1 : 0);
	ck_assert_int_eq(fd_write_all(fd, "!", 1), 0);
	ck_assert_int_eq(futimens(fd, (struct timespec[]){{.tv_sec = now}, {.tv_sec = now}}), 0);
	fd_close(&fd);
	expect_settled("saved!");
}
END_TEST

START_TEST(a_rollback_to_the_release_that_still_has_the_file_makes_no_loop)
{
	struct failure f = {0};

	run_trial();
	savedfile_set_aside(&store, new, old);
	ck_assert_int_eq(savedfile_follow(&store, new, old, &f), 0);
	ck_assert(sees(OLD, "saved"));
	ck_assert_int_eq(savedfile_follow(&store, new, (struct saver){0}, &f), -1);
	failure_done(&f);
}
END_TEST

START_TEST(a_rollback_sets_an_older_copy_aside)
{
	create_project();
	save(OLD, "late");
	save(NEW, "latest");
	savedfile_set_aside(&store, old, new);
	ck_assert(sees(NEW, "latest"));
	savedfile_set_aside(&store, new, old);
	ck_assert(links_to_clone(OLD) && is_kept("late"));
}
END_TEST

START_TEST(a_database_stays_with_its_log)
{
	run_trial();
	write_file(shared_path(&store, OLD, STATE "-wal").text, "rows");
	ck_assert_int_eq(settle(), -1);
	ck_assert(sees(NEW, "saved") && sees(CLONE, "stale"));
}
END_TEST

static void
give_to_user(const char *path)
{
	ck_assert_int_eq(lchown(path, FACILITY_OTHER_ID, FACILITY_OTHER_ID), 0);
}

START_TEST(root_replaces_a_file_only_where_the_app_could_and_keeps_its_owner)
{
	struct stat st;

	if (skip_without("users") || (_i == 1 && !mount_own_disks()))
		return;
	run_trial();
	give_to_user("shop.brood/releases/1/data");
	give_to_user("shop.brood/releases/1/" STATE);
	ck_assert_int_eq(settle(), 0);
	ck_assert(sees(CLONE, "stale") && sees(OLD, "saved"));

	give_to_user("shop/data");
	expect_settled("saved");
	ck_assert_int_eq(stat("shop/" STATE, &st), 0);
	ck_assert_uint_eq(st.st_uid, FACILITY_OTHER_ID);
	ck_assert_uint_eq(st.st_mode, S_IFREG | 0644);
}
END_TEST

START_TEST(root_follows_a_users_link_only_to_that_users_directory)
{
	if (skip_without("users"))
		return;
	run_trial();
	ck_assert_int_eq(rename("shop/data", "elsewhere"), 0);
	ck_assert_int_eq(symlink("../elsewhere", "shop/data"), 0);
	give_to_user("shop/data");
	ck_assert_int_eq(settle(), 0);
	ck_assert(sees(CLONE, "stale"));

	give_to_user("elsewhere");
	give_to_user("shop.brood/releases/1/data");
	expect_settled("saved");
}
END_TEST

START_TEST(no_link_in_a_release_is_followed)
{
	run_trial();
	ck_assert_int_eq(rename("shop.brood/releases/1/data", "elsewhere"), 0);
	ck_assert_int_eq(symlink("../../../elsewhere", "shop.brood/releases/1/data"), 0);
	ck_assert_int_eq(settle(), 0);
	ck_assert(sees(CLONE, "stale") && file_has("elsewhere/state", "saved"));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 300);
	tcase_add_loop_test(tc, a_kill_at_any_system_call_loses_neither_copy, 0, 2);
	tcase_add_loop_test(
	    tc, a_save_at_any_system_call_wins, 0, 2 * sizeof(races) / sizeof(*races));
	tcase_add_loop_test(tc, on_a_full_disk_the_file_stays_in_the_old_release, 0, 4);
	tcase_add_test(tc, a_full_disk_stops_a_switch_only_if_the_clone_is_stale);
	tcase_add_loop_test(tc, an_open_file_is_moved_but_never_copied, 0, 2);
	tcase_add_test(tc, a_rollback_to_the_release_that_still_has_the_file_makes_no_loop);
	tcase_add_test(tc, a_rollback_sets_an_older_copy_aside);
	tcase_add_test(tc, a_database_stays_with_its_log);
	tcase_add_loop_test(
	    tc, root_replaces_a_file_only_where_the_app_could_and_keeps_its_owner, 0, 2);
	tcase_add_test(tc, root_follows_a_users_link_only_to_that_users_directory);
	tcase_add_test(tc, no_link_in_a_release_is_followed);
}

int
main(void)
{
	return run_suite("savedfile", set_up, tear_down, add_tests);
}
