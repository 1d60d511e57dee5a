/*
 * inherit: the part of keeper.h for the next master.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "helpers/keeper/keeper.h"

#define WAIT_MS 5000 /* for one word */

/* Gives fd, which is closed, a certain number. A descriptor that has the number already is closed, and the socket moves. */
static int
place(int fd, int number, int *socket)
{
	int r = 0;

	if (number == *socket) {
		r = fcntl(*socket, F_DUPFD_CLOEXEC, number + 1);
		if (r >= 0)
			*socket = r;
	}
	if (r >= 0 && fd != number)
		r = dup3(fd, number, number > STDERR_FILENO ? O_CLOEXEC : 0);
	r = r < 0 ? -errno : 0;
	if (fd != number)
		fd_close(&fd);
	return r;
}

/* The record is the last word. Its number does not matter, but the socket gets the one that the record has. */
static int
end(int record, int number, int *socket)
{
	if (record == number)
		record = fcntl(number, F_DUPFD_CLOEXEC, number + 1);
	if (record < 0 || (*socket != number && dup3(*socket, number, O_CLOEXEC) < 0))
		return -errno;
	if (*socket != number)
		fd_close(socket);
	*socket = number;
	return record;
}

int
keeper_inherit(int *socket, bool with_standard)
{
	struct keeper_word word;
	int fd, r;

	for (;;) {
		struct pollfd p = {.fd = *socket, .events = POLLIN};

		if (poll(&p, 1, WAIT_MS) == 0)
			return -ETIMEDOUT;
		r = keeper_receive(*socket, &word, &fd);
		if (r == -EAGAIN)
			continue;
		if (r <= 0)
			return r == 0 ? -EPIPE : r;
		if (word.kind == KEEPER_END)
			return -EBUSY;
		if (word.kind == KEEPER_RECORD && fd >= 0)
			return end(fd, word.number, socket);
		if (word.kind != KEEPER_HOLD || fd < 0 ||
		    (word.number <= STDERR_FILENO && !with_standard)) {
			fd_close(&fd);
			continue;
		}
		r = place(fd, word.number, socket);
		if (r < 0)
			return r;
	}
}
