/*
 * estate: the part of keeper.h that holds descriptors for the next master.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "helpers/keeper/keeper.h"
#include "lib/linux/proc.h"

/* The keeper gives up after so many masters within STARTS_US, or if so many in a row have sent no record. */
#define STARTS_MAX   200
#define FAILURES_MAX 5
#define STARTS_US    UINT64_C(60000000)

static struct {
	int held[KEEPER_FDS_MAX]; /* by their numbers in the master; 0 = none */
	int others[KEEPER_WORD_MAX]; /* that came with RECORD, PROGRAM and DOOR; 0 = none */
	int socket_number; /* of the master's end of the keeper's socket */
	unsigned starts, failures;
	uint64_t first_start_us;
} estate;

/* Puts fd into a place, and closes what was there. -1 stands for no descriptor. */
static void
put(int *place, int fd)
{
	if (*place > 0)
		(void)close(*place);
	*place = fd > 0 ? fd : 0;
}

void
estate_forget(void)
{
	for (int i = 0; i < KEEPER_FDS_MAX; i++)
		if (estate.held[i] > 0)
			put(&estate.held[i], -1);
	for (int i = 0; i < KEEPER_WORD_MAX; i++)
		put(&estate.others[i], -1);
}

void
estate_take(const struct keeper_word *word, int fd)
{
	if (word->kind == KEEPER_END)
		estate_forget();
	if (word->kind == KEEPER_RECORD) {
		estate.socket_number = word->number;
		estate.failures = 0;
	}
	if (word->kind != KEEPER_HOLD && word->kind != KEEPER_DROP)
		put(&estate.others[word->kind], fd);
	else if (word->number >= 0 && word->number < KEEPER_FDS_MAX)
		put(&estate.held[word->number], fd);
	else
		fd_close(&fd);
}

bool
estate_is_complete(void)
{
	return estate.others[KEEPER_RECORD] > 0;
}

int
estate_door(void)
{
	return estate.others[KEEPER_DOOR];
}

int
estate_hand_over(int socket)
{
	struct keeper_word word = {.kind = KEEPER_HOLD};
	int r = 0;

	for (; word.number < KEEPER_FDS_MAX && r == 0; word.number++)
		if (estate.held[word.number] > 0)
			r = keeper_send(socket, &word, estate.held[word.number]);
	word.kind = KEEPER_RECORD;
	word.number = estate.socket_number;
	return r < 0 ? r : keeper_send(socket, &word, estate.others[KEEPER_RECORD]);
}

/* Replaces this process, a child of the keeper, by the master. execveat() would need /dev/fd, which some systems
 * lack, where TOMOYO is on. */
static void
become_master(int socket)
{
	char number[16], path[32], *argv[] = {"broodd", "--succeed", number, NULL};

	(void)snprintf(number, sizeof(number), "%d", socket);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", estate.others[KEEPER_PROGRAM]);
	(void)signal(SIGCHLD, SIG_DFL);
	proc_be_patient(false);
	if (setsid() >= 0 && fd_set_cloexec(socket, false) == 0)
		(void)execv(path, argv);
	_exit(71);
}

int
estate_start_master(void)
{
	uint64_t now_us = clock_now_us();
	int ends[2] = {-1, -1};
	pid_t pid = -1;

	if (now_us - estate.first_start_us > STARTS_US) {
		estate.starts = 0;
		estate.first_start_us = now_us;
	}
	if (estate_is_complete() && estate.others[KEEPER_PROGRAM] > 0 &&
	    estate.starts++ < STARTS_MAX && estate.failures++ < FAILURES_MAX &&
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0)
		pid = fork();
	if (pid == 0)
		become_master(ends[1]);
	fd_close(&ends[1]);
	if (pid > 0 && estate_hand_over(ends[0]) == 0)
		return ends[0];
	fd_close(&ends[0]);
	estate_forget();
	return -1;
}
