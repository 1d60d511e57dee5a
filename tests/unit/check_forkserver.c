/*
 * Tests of helpers/forkserver/forkserver.c: a child that the fork server forks finds what it would find as a child of spawn_process().
 */
#include "sys_support.h"

#include <limits.h>
#include <sys/socket.h>

#include "lib/util/fd.h"
#include "helpers/forkserver/forkserver.h"

#define MANY_BYTES ((size_t)200 * 1024)

static int to_forkserver;
static pid_t forkserver;

/* Stands for the keeper's word: the child sends it where it is told to. */
struct word {
	char text[16];
};

static int
pass_on(int socket, void *word, int trap_fd)
{
	struct word *w = word;

	(void)trap_fd;
	return send(socket, w, sizeof(*w), 0) == (ssize_t)sizeof(*w) ? 0 : errno;
}

static void
appoint(void)
{
	int ends[2];

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
	forkserver = fork();
	ck_assert_int_ge(forkserver, 0);
	if (forkserver == 0) {
		(void)dup2(ends[1], FORKSERVER_SOCKET);
		for (int fd = 3; fd < 64; fd++)
			(void)close(fd);
		_exit(forkserver_main(pass_on));
	}
	(void)close(ends[1]);
	to_forkserver = ends[0];
}

static void
dismiss(void)
{
	int status;

	fd_close(&to_forkserver);
	ck_assert_int_eq(waitpid(forkserver, &status, 0), forkserver);
	ck_assert_int_eq(status, 0);
}

/* Returns what the child writes to its descriptor 1, which fds has room for. */
static const char *
output_of(struct spawn_spec spec, int *fds, bool by_forkserver)
{
	static char texts[2][8192];
	char *text = texts[by_forkserver];
	struct spawn_result r;
	struct spawn_failure failure;
	struct pollfd p = {.events = POLLIN};
	size_t len = 0;
	ssize_t n;
	int out[2], status;

	ck_assert_int_eq(pipe2(out, O_CLOEXEC), 0);
	fds[1] = out[1];
	spec.fds = fds;
	ck_assert_int_eq(
	    by_forkserver ? forkserver_spawn(to_forkserver, &spec, &r) : spawn_process(&spec, &r),
	    0);
	fd_close(&out[1]);
	while ((n = read(out[0], text + len, sizeof(texts[0]) - 1 - len)) > 0)
		len += (size_t)n;
	text[len] = '\0';
	p.fd = r.status_fd;
	ck_assert_int_eq(poll(&p, 1, 20000), 1);
	ck_assert_int_eq(spawn_read_status(r.status_fd, &failure), 1);
	ck_assert_int_eq(waitpid(r.pid, &status, 0), r.pid); /* it is our child */
	ck_assert_int_eq(status, 0);
	fd_close(&r.status_fd);
	fd_close(&out[0]);
	return text;
}

START_TEST(child_finds_what_a_fork_gives_it)
{
	static const char script[] =
	    "printf '%s|' \"$0\" \"$@\"; env | grep -v ^_= | sed s/=$$'$'/=own/ | sort; pwd; umask; id; ulimit -n;"
	    "ulimit -c; nice; cat /proc/self/oom_score_adj; echo $PPID;"
	    /* Not in a pipeline, for which the shell opens descriptors of its own. */
	    "find /proc/$$/fd -type l ! -lname 'pipe:*' -printf '%f -> %l\\n';"
	    /* Not SigQ, which counts the signals of all processes of the user. */
	    "grep -E 'Cpus_allowed:|NoNewPrivs|Sig[PBIC]|Cap' /proc/self/status";
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	char listen[] = "LISTEN_PID=\0__________", watchdog[] = "WATCHDOG_PID=\0__________";
	char *argv[] = {"sh", "-c", (char *)script, "name", "two words", "", "ü", NULL};
	char *envp[] = {"PATH=/usr/bin:/bin", listen, "EMPTY=", watchdog, "LAST=x", NULL};
	int fds[] = {null, -1, null, -1, null};
	gid_t groups[] = {7, 9};
	struct spawn_spec spec = spawn_plain("/bin/sh", argv, envp, fds, 5);

	spec.listen_pid = listen + strlen(listen);
	spec.watchdog_pid = watchdog + strlen(watchdog);
	spec.directory = "/usr";
	spec.umask = 031;
	spec.limit_nofile = 77;
	spec.limit_core = 0;
	spec.nice = 3;
	spec.no_new_privs = true;
	spec.set_affinity = true;
	CPU_ZERO(&spec.affinity);
	CPU_SET(0, &spec.affinity);
	if (geteuid() == 0) {
		spec.change_user = true;
		spec.uid = spec.gid = NOBODY;
		spec.groups = groups;
		spec.groups_len = 2;
		spec.oom_score_adj = 5;
	}
	for (int i = 0; i < 2; i++) {
		const char *wanted = output_of(spec, fds, false), *got = output_of(spec, fds, true);

		ck_assert_ptr_nonnull(strstr(wanted, "LISTEN_PID=own"));
		ck_assert_ptr_nonnull(strstr(wanted, "name|two words||ü|"));
		ck_assert_ptr_nonnull(strstr(wanted, "4 -> /dev/null"));
		ck_assert_str_eq(got, wanted);
	}
	(void)close(null);
}
END_TEST

START_TEST(word_reaches_its_receiver)
{
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	char *argv[] = {"true", NULL}, *envp[] = {NULL};
	int fds[] = {null, -1, null}, ends[2];
	struct word word = {"hello"}, got = {""};
	struct spawn_spec spec = spawn_plain("/bin/true", argv, envp, fds, 3);

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
	spec.hand_over = pass_on;
	spec.hand_over_socket = ends[1];
	spec.hand_over_word = &word;
	spec.hand_over_len = sizeof(word);
	spec.no_new_privs = true;
	ck_assert_str_eq(output_of(spec, fds, true), "");
	ck_assert_int_eq(recv(ends[0], &got, sizeof(got), MSG_DONTWAIT), (ssize_t)sizeof(got));
	ck_assert_str_eq(got.text, "hello");
	(void)close(ends[0]);
	(void)close(ends[1]);
	(void)close(null);
}
END_TEST

START_TEST(child_reports_why_it_has_no_program)
{
	char *argv[] = {"x", NULL}, *envp[] = {NULL};
	const struct spawn_spec spec = spawn_plain("/nowhere/x", argv, envp, NULL, 0);
	struct spawn_failure failure = {0};
	struct spawn_result r;
	int status;

	ck_assert_int_eq(forkserver_spawn(to_forkserver, &spec, &r), 0);
	ck_assert_int_eq(waitpid(r.pid, &status, 0), r.pid);
	ck_assert_int_eq(spawn_read_status(r.status_fd, &failure), -1);
	ck_assert_int_eq(failure.stage, SPAWN_STAGE_EXEC);
	ck_assert_int_eq(failure.error, ENOENT);
	fd_close(&r.status_fd);
}
END_TEST

START_TEST(what_is_too_large_is_refused_and_the_next_one_works)
{
	static char large[MANY_BYTES];
	char *argv[] = {"true", NULL}, *envp[] = {large, NULL};
	struct spawn_spec spec = spawn_plain("/bin/true", argv, envp, NULL, 0);
	const int before = fd_count_open();
	struct spawn_result r;

	memset(large, 'x', sizeof(large) - 1);
	ck_assert_int_eq(forkserver_spawn(to_forkserver, &spec, &r), -E2BIG);
	ck_assert_int_eq(fd_count_open(), before);
	envp[0] = NULL;
	ck_assert_int_eq(forkserver_spawn(to_forkserver, &spec, &r), 0);
	ck_assert_int_eq(waitpid(r.pid, NULL, 0), r.pid);
	fd_close(&r.status_fd);
}
END_TEST

START_TEST(dead_forkserver_is_noticed)
{
	char *argv[] = {"true", NULL}, *envp[] = {NULL};
	const struct spawn_spec spec = spawn_plain("/bin/true", argv, envp, NULL, 0);
	const int before = fd_count_open();
	struct spawn_result r;

	ck_assert_int_eq(kill(forkserver, SIGKILL), 0);
	ck_assert_int_eq(waitpid(forkserver, NULL, 0), forkserver);
	ck_assert_int_eq(forkserver_spawn(to_forkserver, &spec, &r), -EPIPE);
	ck_assert_int_eq(fd_count_open(), before);
	fd_close(&to_forkserver);
	appoint(); /* for dismiss() */
}
END_TEST

START_TEST(late_forkserver_leaves_no_child)
{
	char *argv[] = {"sleep", "1000", NULL}, *envp[] = {NULL};
	const struct spawn_spec spec = spawn_plain("/bin/sleep", argv, envp, NULL, 0);
	struct spawn_result r;
	int status;
	pid_t child;

	ck_assert_int_eq(kill(forkserver, SIGSTOP), 0);
	ck_assert_int_eq(forkserver_spawn(to_forkserver, &spec, &r), -ETIMEDOUT);
	fd_close(&to_forkserver);
	ck_assert_int_eq(kill(forkserver, SIGCONT), 0);
	ck_assert_int_eq(waitpid(forkserver, NULL, 0), forkserver);
	child = waitpid(-1, &status, 0); /* it is ours */
	ck_assert_int_gt(child, 0);
	ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	appoint(); /* for dismiss() */
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("deputy");

	tcase_add_test(t, child_finds_what_a_fork_gives_it);
	tcase_add_test(t, word_reaches_its_receiver);
	tcase_add_test(t, child_reports_why_it_has_no_program);
	tcase_add_test(t, what_is_too_large_is_refused_and_the_next_one_works);
	tcase_add_test(t, dead_forkserver_is_noticed);
	tcase_add_test(t, late_forkserver_leaves_no_child);
	tcase_add_checked_fixture(t, appoint, dismiss);
	return support_main("deputy", t);
}
