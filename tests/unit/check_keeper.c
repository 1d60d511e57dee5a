/*
 * Tests of the keeper with src/lib/spawn/trap.c and progsock.c: a real keeper, a real program whose bind()
 * and listen() are trapped, and this process as the master.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "facility.h"
#include "ports.h"
#include "run_suite.h"

#include "lib/util/fd.h"
#include "helpers/keeper/keeper.h"
#include "lib/linux/progsock.h"

#define WORKER         7
#define DEADLINE       30000
#define STILL_WAITS_MS 200

static int master; /* this process's end of the keeper's socket */
static int said[2]; /* what the program says: one struct outcome a call */
static pid_t keeper, program;
static int claimed[2]; /* ports of this test */
static unsigned n_claimed;

struct outcome {
	int error; /* errno of the call, 0 = success */
	int listens; /* SO_ACCEPTCONN of its socket behind it */
};

static void
set_up(void)
{
	int ends[2];

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
	ck_assert_int_eq(pipe(said), 0);
	master = ends[0];
	program = 0;
	keeper = fork();
	ck_assert_int_ge(keeper, 0);
	if (keeper > 0) {
		(void)close(ends[1]);
		return;
	}
	(void)dup2(ends[1], KEEPER_SOCKET);
	for (int fd = 3; fd < 64; fd++)
		(void)close(fd);
	_exit(keeper_main());
}

static void
end_program(void)
{
	if (program == 0)
		return;
	(void)kill(program, SIGKILL);
	ck_assert_int_eq(waitpid(program, NULL, 0), program);
	program = 0;
}

/* The keeper ends by itself: with its master and its last worker. */
static void
tear_down(void)
{
	int status;

	fd_close(&master);
	end_program();
	ck_assert_int_eq(waitpid(keeper, &status, 0), keeper);
	ck_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0);
	(void)close(said[0]);
	(void)close(said[1]);
	while (n_claimed > 0)
		port_release(claimed[--n_claimed]);
}

static struct sockaddr_in
at_port(uint16_t port)
{
	return (struct sockaddr_in){
	    .sin_family = AF_INET,
	    .sin_port = htons(port),
	    .sin_addr = {htonl(INADDR_LOOPBACK)},
	};
}

/* In the trapped process: binds each port with a socket of its own, and listens if it is told to. */
static void
run_program(const uint16_t *ports, bool listens)
{
	for (; *ports != 0; ports++) {
		struct sockaddr_in at = at_port(*ports);
		struct outcome o = {0};
		socklen_t len = sizeof(o.listens);
		int s = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

		if (bind(s, (struct sockaddr *)&at, sizeof(at)) != 0 ||
		    (listens && listen(s, 5) != 0))
			o.error = errno;
		(void)getsockopt(s, SOL_SOCKET, SO_ACCEPTCONN, &o.listens, &len);
		(void)!write(said[1], &o, sizeof(o));
	}
	(void)pause();
	_exit(0);
}

static void
start_program(const uint16_t *ports, bool listens)
{
	struct keeper_word word = {.kind = KEEPER_REGISTER, .worker = WORKER};
	int trap_fd;

	program = fork();
	ck_assert_int_ge(program, 0);
	if (program > 0)
		return;
	(void)prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL);
	trap_fd = trap_install(false);
	if (trap_fd < 0 || keeper_send(master, &word, trap_fd) < 0)
		_exit(1);
	(void)close(trap_fd);
	(void)close(master);
	run_program(ports, listens);
}

static struct keeper_word
next_question(void)
{
	struct pollfd p = {.fd = master, .events = POLLIN};
	struct keeper_word word;
	int fd;

	ck_assert_int_eq(poll(&p, 1, DEADLINE), 1);
	ck_assert_int_eq(keeper_receive(master, &word, &fd), 1);
	ck_assert_int_eq(fd, -1);
	ck_assert_uint_eq(word.kind, KEEPER_QUESTION);
	ck_assert_uint_eq(word.worker, WORKER);
	return word;
}

static void
answer(const struct keeper_word *question, int error, int fd)
{
	struct keeper_word word = *question;

	word.kind = KEEPER_ANSWER;
	word.error = error;
	ck_assert_int_eq(keeper_send(master, &word, fd), 0);
}

static struct outcome
outcome_of_call(void)
{
	struct pollfd p = {.fd = said[0], .events = POLLIN};
	struct outcome o;

	ck_assert_int_eq(poll(&p, 1, DEADLINE), 1);
	ck_assert_int_eq(read(said[0], &o, sizeof(o)), (ssize_t)sizeof(o));
	return o;
}

/* Returns a port that nobody else has until the test's end, and in *ret_fd, unless that is NULL, a socket
 * that is bound to it. */
static uint16_t
free_port(int *ret_fd)
{
	int port = port_claim(), one = 1;
	struct sockaddr_in at = at_port((uint16_t)port);

	ck_assert_int_gt(port, 0);
	ck_assert_uint_lt(n_claimed, sizeof(claimed) / sizeof(claimed[0]));
	claimed[n_claimed++] = port;
	if (ret_fd) {
		*ret_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		ck_assert_int_eq(
		    setsockopt(*ret_fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof(one)), 0);
		ck_assert_int_eq(bind(*ret_fd, (struct sockaddr *)&at, sizeof(at)), 0);
	}
	return (uint16_t)port;
}

START_TEST(master_decides_how_bind_ends)
{
	uint16_t ports[] = {free_port(NULL), free_port(NULL), 0};
	struct keeper_word q;

	start_program(ports, false);
	q = next_question();
	ck_assert_int_eq(q.call.kind, TRAP_BIND);
	ck_assert_uint_eq(q.address_len, sizeof(struct sockaddr_in));
	ck_assert_uint_eq(((struct sockaddr_in *)(void *)&q.address)->sin_port, htons(ports[0]));
	answer(&q, EADDRINUSE, -1);
	ck_assert_int_eq(outcome_of_call().error, EADDRINUSE);
	q = next_question();
	answer(&q, KEEPER_CONTINUE, -1);
	ck_assert_int_eq(outcome_of_call().error, 0);
}
END_TEST

START_TEST(program_gets_the_masters_socket)
{
	const bool may_copy = facility_check("pidfd_getfd") == NULL;
	uint16_t ports[2] = {0, 0};
	struct keeper_word q;
	struct progsock s;
	int ours, reserved;

	ports[0] = free_port(&ours);
	ck_assert_int_eq(listen(ours, 16), 0);
	start_program(ports, true);
	q = next_question();
	ck_assert_int_eq(progsock_open(q.call.thread, q.call.fd, may_copy, &s), 0);
	ck_assert(s.domain == AF_INET && s.type == SOCK_STREAM && !s.listens && !s.cloexec);
	/* Another socket listens on the port. Only a bind() without SO_REUSEPORT finds that out. */
	ck_assert_int_eq(
	    progsock_reserve(&s, (struct sockaddr *)&q.address, q.address_len, true, &reserved),
	    -EADDRINUSE);
	ck_assert_int_eq(
	    progsock_reserve(&s, (struct sockaddr *)&q.address, q.address_len, false, &reserved),
	    0);
	progsock_done(&s);
	answer(&q, 0, reserved);
	(void)close(reserved);
	q = next_question();
	ck_assert_int_eq(q.call.kind, TRAP_LISTEN);
	ck_assert_int_eq(progsock_open(q.call.thread, q.call.fd, may_copy, &s), 0);
	/* A stand-in for the socket is not bound. */
	ck_assert_uint_eq(
	    ((struct sockaddr_in *)(void *)&s.address)->sin_port, may_copy ? htons(ports[0]) : 0);
	progsock_done(&s);
	answer(&q, 0, ours);
	ck_assert_int_eq(outcome_of_call().listens, 1);
	(void)close(ours);
}
END_TEST

START_TEST(calls_go_on_without_a_master)
{
	uint16_t ports[] = {free_port(NULL), free_port(NULL), 0};

	start_program(ports, false);
	(void)next_question(); /* it dies before it answers */
	fd_close(&master);
	ck_assert_int_eq(outcome_of_call().error, 0);
	ck_assert_int_eq(outcome_of_call().error, 0);
}
END_TEST

START_TEST(ports_of_the_cluster_wait_for_the_next_master)
{
	struct pollfd p = {.fd = said[0], .events = POLLIN};
	uint16_t ports[] = {0, 0, 0};
	struct keeper_word q;
	int ours;

	ports[0] = ports[1] = free_port(&ours);
	start_program(ports, false);
	q = next_question();
	answer(&q, 0, ours);
	ck_assert_int_eq(outcome_of_call().error, 0);
	(void)next_question();
	(void)close(ours);
	fd_close(&master);
	ck_assert_int_eq(poll(&p, 1, STILL_WAITS_MS), 0);
}
END_TEST

static void
say(enum keeper_word_kind kind, int number, int fd)
{
	const struct keeper_word word = {.kind = kind, .number = number};

	ck_assert_int_eq(keeper_send(master, &word, fd), 0);
}

/* Gives the keeper a door and returns its address. */
static struct sockaddr_un
open_door(void)
{
	struct sockaddr_un door = {.sun_family = AF_UNIX};
	int listening = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

	(void)snprintf(
	    door.sun_path + 1, sizeof(door.sun_path) - 1, "keeper-test-%d", (int)getpid());
	ck_assert_int_eq(bind(listening, (struct sockaddr *)&door, sizeof(door)), 0);
	ck_assert_int_eq(listen(listening, 1), 0);
	say(KEEPER_DOOR, 0, listening);
	return door;
}

static int
knock(const struct sockaddr_un *door)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

	ck_assert_int_eq(connect(fd, (const struct sockaddr *)door, sizeof(*door)), 0);
	return fd;
}

START_TEST(next_master_gets_what_is_held)
{
	struct sockaddr_un door;
	int ends[2], next;
	char text[8] = "";

	ck_assert_int_eq(pipe(ends), 0);
	say(KEEPER_HOLD, 40, ends[0]);
	say(KEEPER_HOLD, 41, ends[1]);
	say(KEEPER_HOLD, 42, ends[1]);
	say(KEEPER_RECORD, 50, ends[0]);
	say(KEEPER_HOLD, 42, -1);
	say(KEEPER_RECORD, 50, ends[0]);
	door = open_door();
	ck_assert_int_eq(write(ends[1], "hello", 5), 5);
	(void)close(ends[0]);
	(void)close(ends[1]);
	next = knock(&door);
	ck_assert_int_eq(keeper_inherit(&next, false), -EBUSY);
	(void)close(next);
	fd_close(&master);
	next = knock(&door);
	ck_assert_int_ge(keeper_inherit(&next, false), 0);
	ck_assert_int_eq(next, 50);
	ck_assert_int_eq(read(40, text, sizeof(text)), 5);
	ck_assert_str_eq(text, "hello");
	ck_assert_int_eq(fcntl(41, F_GETFD), FD_CLOEXEC);
	ck_assert_int_eq(fcntl(42, F_GETFD), -1);
	master = next;
	say(KEEPER_END, 0, -1);
}
END_TEST

/* The next master sees a renewal as a whole (_i == 1), or not at all if its record never came. */
START_TEST(record_commits_the_descriptors_before_it)
{
	struct sockaddr_un door = open_door();
	int before[2], after[2], next;
	char byte = '\0';

	ck_assert_int_eq(pipe(before), 0);
	ck_assert_int_eq(pipe(after), 0);
	ck_assert_int_eq(write(before[1], "0", 1), 1);
	ck_assert_int_eq(write(after[1], "1", 1), 1);
	say(KEEPER_HOLD, 40, before[0]);
	say(KEEPER_HOLD, 41, before[1]);
	say(KEEPER_HOLD, 43, before[1]);
	say(KEEPER_RECORD, 50, before[0]);
	say(KEEPER_HOLD, 40, after[0]);
	say(KEEPER_HOLD, 41, -1);
	say(KEEPER_HOLD, 42, after[1]);
	say(KEEPER_HOLD, 43, -1);
	say(KEEPER_HOLD, 43, before[1]);
	if (_i == 1)
		say(KEEPER_RECORD, 50, after[0]);
	fd_close(&master);
	next = knock(&door);
	ck_assert_int_ge(keeper_inherit(&next, false), 0);
	master = next;
	ck_assert_int_eq(read(40, &byte, 1), 1);
	ck_assert_int_eq(byte, '0' + _i);
	ck_assert_int_eq(fcntl(_i == 1 ? 41 : 42, F_GETFD), -1);
	ck_assert_int_eq(fcntl(_i == 1 ? 42 : 41, F_GETFD), FD_CLOEXEC);
	ck_assert_int_eq(fcntl(43, F_GETFD), FD_CLOEXEC);
	for (int fd = 40; fd <= 43; fd++)
		(void)close(fd);
	say(KEEPER_END, 0, -1);
}
END_TEST

START_TEST(next_master_answers_what_the_killed_one_was_asked)
{
	uint16_t ports[] = {0, 0, 0};
	struct sockaddr_un door;
	struct keeper_word q;
	int ours, next;

	ports[0] = ports[1] = free_port(&ours);
	say(KEEPER_RECORD, 50, ours);
	door = open_door();
	start_program(ports, false);
	q = next_question();
	answer(&q, 0, ours);
	ck_assert_int_eq(outcome_of_call().error, 0);
	(void)next_question();
	fd_close(&master);
	next = knock(&door);
	ck_assert_int_ge(keeper_inherit(&next, false), 0);
	master = next;
	q = next_question();
	answer(&q, EACCES, -1);
	ck_assert_int_eq(outcome_of_call().error, EACCES);
	(void)close(ours);
	say(KEEPER_END, 0, -1);
}
END_TEST

/* The program may run untrapped where the kernel forbids traps, and not where only a descriptor is missing. */
START_TEST(f2_child_without_a_descriptor_for_its_trap_is_started_again)
{
	struct keeper_word word = {.kind = KEEPER_REGISTER, .worker = WORKER}, got;
	int ends[2], fd;

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
	ck_assert_int_eq(keeper_register(ends[0], &word, -EMFILE), EMFILE);
	ck_assert_int_eq(keeper_receive(ends[1], &got, &fd), -EAGAIN);
	ck_assert_int_eq(keeper_register(ends[0], &word, -EACCES), 0);
	ck_assert_int_eq(keeper_receive(ends[1], &got, &fd), 1);
	ck_assert_int_eq(got.error, EACCES);
	fd_close(&ends[0]);
	fd_close(&ends[1]);
}
END_TEST

START_TEST(last_record_arrives_although_the_master_left_a_question_unread)
{
	struct keeper_word word = {.kind = KEEPER_RECORD}, got;
	int ends[2], fd;

	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
	ck_assert_int_eq(keeper_send(ends[0], &word, -1), 0);
	ck_assert_int_eq(keeper_send(ends[1], &word, -1), 0);
	fd_close(&ends[0]);
	ck_assert_int_eq(keeper_receive(ends[1], &got, &fd), 1);
	ck_assert_int_eq(got.kind, KEEPER_RECORD);
	ck_assert_int_eq(keeper_receive(ends[1], &got, &fd), 0);
	fd_close(&ends[1]);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, last_record_arrives_although_the_master_left_a_question_unread);
	tcase_add_test(tc, f2_child_without_a_descriptor_for_its_trap_is_started_again);
	tcase_add_test(tc, master_decides_how_bind_ends);
	tcase_add_test(tc, program_gets_the_masters_socket);
	tcase_add_test(tc, calls_go_on_without_a_master);
	tcase_add_test(tc, ports_of_the_cluster_wait_for_the_next_master);
	tcase_add_test(tc, next_master_gets_what_is_held);
	tcase_add_loop_test(tc, record_commits_the_descriptors_before_it, 0, 2);
	tcase_add_test(tc, next_master_answers_what_the_killed_one_was_asked);
}

int
main(void)
{
	return run_suite("keeper", set_up, tear_down, add_tests);
}
