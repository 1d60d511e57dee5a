/*
 * check_contested: the master takes over a UNIX socket while other workers remove and bind its path.
 * The linker wraps the master's system calls, so that those workers act before and after each of them.
 */
#include <sys/socket.h>

#include "broodd/listener/listener.h"
#include "lib/linux/unixsock.h"
#include "lib/util/fd.h"
#include "sys_support.h"

#define MOMENTS 20 /* two for each wrapped call; the tests check that there are enough */
#define NEVER   (-1)

int real_bind(int fd, const struct sockaddr *at, socklen_t len) __asm__("__real_bind");
int raced_bind(int fd, const struct sockaddr *at, socklen_t len) __asm__("__wrap_bind");
int real_listen(int fd, int backlog) __asm__("__real_listen");
int raced_listen(int fd, int backlog) __asm__("__wrap_listen");
int real_fchownat(int dir, const char *name, uid_t uid, gid_t gid, int flags) __asm__(
    "__real_fchownat");
int raced_fchownat(int dir, const char *name, uid_t uid, gid_t gid, int flags) __asm__(
    "__wrap_fchownat");
int real_unlinkat(int dir, const char *name, int flags) __asm__("__real_unlinkat");
int raced_unlinkat(int dir, const char *name, int flags) __asm__("__wrap_unlinkat");
int real_linkat(int dir, const char *from, int to_dir, const char *to, int flags) __asm__(
    "__real_linkat");
int raced_linkat(int dir, const char *from, int to_dir, const char *to, int flags) __asm__(
    "__wrap_linkat");

static struct listener_table table;
static struct sockaddr_un address;
static int now, removes_at = NEVER, binds_at = NEVER;

/* The socket stays open, as a worker's does until its listen() is answered. */
static void
bind_as_worker(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	ck_assert_int_ge(fd, 0);
	if (real_bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		ck_assert_int_eq(errno, EADDRINUSE);
}

/* Returns result, and keeps errno. */
static int
let_workers_run(int result)
{
	int saved = errno;

	if (now == removes_at)
		(void)unlink(address.sun_path);
	if (now == binds_at)
		bind_as_worker();
	now++;
	errno = saved;
	return result;
}

int
raced_bind(int fd, const struct sockaddr *at, socklen_t len)
{
	(void)let_workers_run(0);
	return let_workers_run(real_bind(fd, at, len));
}

int
raced_listen(int fd, int backlog)
{
	(void)let_workers_run(0);
	return let_workers_run(real_listen(fd, backlog));
}

int
raced_fchownat(int dir, const char *name, uid_t uid, gid_t gid, int flags)
{
	(void)let_workers_run(0);
	return let_workers_run(real_fchownat(dir, name, uid, gid, flags));
}

int
raced_unlinkat(int dir, const char *name, int flags)
{
	(void)let_workers_run(0);
	return let_workers_run(real_unlinkat(dir, name, flags));
}

int
raced_linkat(int dir, const char *from, int to_dir, const char *to, int flags)
{
	(void)let_workers_run(0);
	return let_workers_run(real_linkat(dir, from, to_dir, to, flags));
}

/* Opens the listener in place of the first worker's socket, and gets it again as a launch does. */
static struct listener *
take_over(void)
{
	static const struct conf_app app = {.name = "web", .nonblocking = TRI_AUTO};
	const struct listener_file file = {.mode = 0660, .uid = geteuid(), .gid = (gid_t)-1};
	const struct conf_listen conf = {.text = "unix:web.sock",
	    .key = "unix:web.sock",
	    .kind = LISTEN_UNIX,
	    .path = address.sun_path,
	    .mode = -1,
	    .backlog = -1};
	struct listener *ls, *again = NULL;

	ck_assert_int_eq(unixsock_address(in_dir("web.sock"), &address), 0);
	bind_as_worker();
	now = 0;
	ls = listener_open_unix(&table, &conf, true, &file);
	ck_assert_ptr_nonnull(ls);
	ck_assert_int_eq(listener_get(&table, &app, &conf, true, 1, &again, NULL), 0);
	ck_assert_ptr_eq(again, ls);
	return ls;
}

/* A worker that has touched the path calls bind() or listen() next, and then the master restores the file. */
static void
assert_reachable(const struct listener *ls)
{
	removes_at = binds_at = NEVER;
	ck_assert(ls->is_trapped);
	ck_assert(listener_restore_file(ls));
	ck_assert_int_eq(accept(ls->fds[0], NULL, NULL), -1); /* the master left no connection */
	ck_assert_int_ge(unixsock_connect(address.sun_path), 0);
	ck_assert_int_ge(accept(ls->fds[0], NULL, NULL), 0);
	listeners_done(&table);
}

START_TEST(takeover_survives_a_removal_and_a_bind_at_any_moment)
{
	for (int i = NEVER; i < MOMENTS; i++) {
		removes_at = _i;
		binds_at = i;
		assert_reachable(take_over());
	}
}
END_TEST

/* The removal follows the takeover, so the master has to restore the file while a worker binds. */
START_TEST(restoring_survives_a_bind_at_any_moment)
{
	const struct listener *ls = take_over();

	ck_assert_int_le(now + 4, MOMENTS);
	ck_assert_int_eq(unlink(address.sun_path), 0);
	binds_at = now + _i;
	ck_assert(listener_restore_file(ls));
	assert_reachable(ls);
}
END_TEST

START_TEST(only_a_listening_socket_does_not_refuse)
{
	ck_assert_int_eq(unixsock_address(in_dir("web.sock"), &address), 0);
	ck_assert(unixsock_refuses(address.sun_path));
	bind_as_worker();
	ck_assert(unixsock_refuses(address.sun_path));
	(void)take_over();
	ck_assert(!unixsock_refuses(address.sun_path));
	listeners_done(&table);
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("contested");

	tcase_add_loop_test(
	    t, takeover_survives_a_removal_and_a_bind_at_any_moment, NEVER, MOMENTS);
	tcase_add_loop_test(t, restoring_survives_a_bind_at_any_moment, 0, 2);
	tcase_add_test(t, only_a_listening_socket_does_not_refuse);
	return support_main("contested", t);
}
