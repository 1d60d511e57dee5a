/*
 * Tests of helpers/logwriter/logservice.c: the real process, in a child, fed by a pipe. A socket of the test's own plays
 * the daemon.
 */
#include "sys_support.h"

#include <sys/socket.h>
#include <sys/un.h>

#include "lib/util/fd.h"
#include "lib/log/logrecord.h"
#include "helpers/logwriter/logservice.h"

static pid_t writer;
static int feed, daemon_fd = -1;

static void
start_daemon(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", in_dir("socket"));
	(void)unlink(address.sun_path);
	daemon_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	ck_assert_int_eq(bind(daemon_fd, (struct sockaddr *)&address, sizeof(address)), 0);
}

static void
start_writer(enum logservice service)
{
	int ends[2], complaints;

	ck_assert_int_eq(setenv("BROOD_LOG_SOCKET", in_dir("socket"), 1), 0);
	ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
	writer = fork();
	if (writer == 0) {
		complaints =
		    open(in_dir("complaints"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
		if (dup2(ends[0], 0) < 0 || dup2(complaints, 2) < 0)
			_exit(98);
		fd_close(&ends[1]);
		fd_close(&daemon_fd);
		_exit(logservice_main(service));
	}
	fd_close(&ends[0]);
	feed = ends[1];
}

static void
say(const char *line)
{
	struct logrecord r = {.mark = LOGRECORD_MARK, .app = "web", .slot = 2, .pid = 812};

	r.len = (uint32_t)strlen(line);
	ck_assert_int_eq(fd_write_all(feed, (const char *)&r, sizeof(r)), 0);
	ck_assert_int_eq(fd_write_all(feed, line, r.len), 0);
}

/* The next datagram; zeros in it become dots. */
static const char *
hear(void)
{
	static char text[32768];
	struct pollfd p = {.fd = daemon_fd, .events = POLLIN};
	ssize_t n;

	ck_assert_int_eq(poll(&p, 1, 20000), 1);
	n = recv(daemon_fd, text, sizeof(text) - 1, 0);
	ck_assert_int_gt(n, 0);
	for (ssize_t i = 0; i < n; i++)
		if (text[i] == '\0')
			text[i] = '.';
	text[n] = '\0';
	return text;
}

static void
end_writer(void)
{
	int status;

	fd_close(&feed);
	ck_assert_int_eq(waitpid(writer, &status, 0), writer);
	ck_assert_int_eq(status, 0);
}

START_TEST(syslog_gets_a_datagram_for_each_line)
{
	const char *text;

	start_daemon();
	start_writer(LOGSERVICE_SYSLOG);
	say("hello\n\033[31mERROR\033[0m no stock\n<5>noted\n");
	text = hear();
	ck_assert_msg(
	    strncmp(text, "<30>", 4) == 0 && strstr(text, " web[812]: hello"), "%s", text);
	text = hear();
	ck_assert_msg(
	    strncmp(text, "<27>", 4) == 0 && strstr(text, ": ERROR no stock"), "%s", text);
	text = hear();
	ck_assert_msg(strncmp(text, "<29>", 4) == 0 && strstr(text, ": noted"), "%s", text);
	end_writer();
}
END_TEST

START_TEST(syslog_gets_all_of_a_long_line_in_pieces)
{
	static char line[40002];
	size_t len = 0;

	memset(line, 'x', sizeof(line) - 2);
	line[sizeof(line) - 2] = '\n';
	start_daemon();
	start_writer(LOGSERVICE_SYSLOG);
	say(line);
	for (int i = 0; i < 3; i++)
		len += strlen(strchr(hear(), 'x'));
	ck_assert_uint_eq(len, sizeof(line) - 2);
	end_writer();
}
END_TEST

START_TEST(syslog_works_on_a_stream_socket_and_reconnects)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int server = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", in_dir("socket"));
	ck_assert_int_eq(bind(server, (struct sockaddr *)&address, sizeof(address)), 0);
	ck_assert_int_eq(listen(server, 1), 0);
	start_writer(LOGSERVICE_SYSLOG);
	for (int i = 0; i < 2; i++) {
		say("hello\n");
		daemon_fd = accept(server, NULL, NULL);
		ck_assert_ptr_nonnull(strstr(hear(), " web[812]: hello."));
		fd_close(&daemon_fd);
	}
	end_writer();
	fd_close(&server);
}
END_TEST

START_TEST(a_level_in_angle_brackets_is_text)
{
	const char *text;

	start_daemon();
	start_writer(LOGSERVICE_SYSLOG);
	say("<ERROR> no stock\n<a> ERROR\n");
	text = hear();
	ck_assert_msg(
	    strncmp(text, "<27>", 4) == 0 && strstr(text, ": <ERROR> no stock"), "%s", text);
	text = hear();
	ck_assert_msg(strncmp(text, "<27>", 4) == 0 && strstr(text, ": <a> ERROR"), "%s", text);
	end_writer();
}
END_TEST

START_TEST(the_journal_gets_fields)
{
	static const char *const wanted[] = {"PRIORITY=4\n", "\nSYSLOG_IDENTIFIER=web\n",
	    "\nBROOD_APP=web\n", "\nBROOD_SLOT=2\n", "\nBROOD_STREAM=out\n", "\nSYSLOG_PID=812\n",
	    "\nMESSAGE\n\x0d.......WARNING: slow\n"};
	const char *text;

	start_daemon();
	start_writer(LOGSERVICE_JOURNAL);
	say("WARNING: slow\n");
	text = hear();
	for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
		ck_assert_msg(strstr(text, wanted[i]) != NULL, "%s", text);
	end_writer();
}
END_TEST

START_TEST(a_missing_daemon_is_told_once_and_found_again)
{
	const char *text;

	start_writer(LOGSERVICE_SYSLOG);
	say("lost\nlost, too\n");
	wait_until(access(in_dir("complaints"), F_OK) == 0 &&
	           strstr(read_file(in_dir("complaints")), "No such file") != NULL);
	start_daemon();
	/* The writer looks for the daemon once a second. */
	do {
		say("here\n");
	} while (poll(&(struct pollfd){.fd = daemon_fd, .events = POLLIN}, 1, 50) == 0);
	text = hear();
	ck_assert_msg(strstr(text, " lines lost") != NULL, "%s", text);
	ck_assert_ptr_nonnull(strstr(hear(), "here"));
	/* A new daemon has a new socket. */
	fd_close(&daemon_fd);
	start_daemon();
	say("again\n");
	while (!strstr(hear(), "again"))
		;
	end_writer();
	text = read_file(in_dir("complaints"));
	ck_assert_ptr_null(strstr(strchr(text, '\n'), "log writer:"));
	/* The master hears of the loss, and then of the recovery. */
	text = strstr(text, "\nloss -");
	ck_assert_ptr_nonnull(text);
	ck_assert_ptr_nonnull(strstr(text, "\nloss 0 "));
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("logservice");

	tcase_add_test(t, syslog_gets_a_datagram_for_each_line);
	tcase_add_test(t, syslog_gets_all_of_a_long_line_in_pieces);
	tcase_add_test(t, syslog_works_on_a_stream_socket_and_reconnects);
	tcase_add_test(t, a_level_in_angle_brackets_is_text);
	tcase_add_test(t, the_journal_gets_fields);
	tcase_add_test(t, a_missing_daemon_is_told_once_and_found_again);
	return support_main("logservice", t);
}
