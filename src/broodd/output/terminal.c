/*
 * terminal: opens a worker's pseudo-terminal, and types into it.
 */
#include "broodd/output/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

int
terminal_open(int ends[2])
{
	struct termios mode;
	struct winsize size;
	char path[64];

	ends[1] = -1;
	ends[0] = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
	if (ends[0] < 0 || unlockpt(ends[0]) < 0 || ptsname_r(ends[0], path, sizeof(path)) != 0)
		return -errno;
	ends[1] = open(path, O_RDWR | O_NOCTTY | O_CLOEXEC);
	if (ends[1] < 0 || tcgetattr(ends[1], &mode) < 0)
		return -errno;
	/* Ctrl-S would block the worker's output, also after the user has detached. */
	mode.c_iflag = (mode.c_iflag & ~(tcflag_t)IXON) | IUTF8;
	if (tcsetattr(ends[1], TCSANOW, &mode) < 0)
		return -errno;
	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_col == 0)
		size = (struct winsize){.ws_row = 24, .ws_col = 80};
	return ioctl(ends[0], TIOCSWINSZ, &size) < 0 ? -errno : 0;
}

static bool
kernel_sends_signals(int fd)
{
	return tcgetpgrp(fd) > 0;
}

static bool
has_key(const char *data, size_t len, cc_t key)
{
	return key != _POSIX_VDISABLE && memchr(data, key, len);
}

size_t
terminal_type(int fd, const char *data, size_t len, int *ret_signal)
{
	struct termios mode;
	bool has_signals = tcgetattr(fd, &mode) == 0 && (mode.c_lflag & ISIG);
	ssize_t n = write(fd, data, len);

	*ret_signal = 0;
	if (n <= 0)
		return 0;
	if (!has_signals || kernel_sends_signals(fd))
		return (size_t)n;
	if (has_key(data, (size_t)n, mode.c_cc[VINTR]))
		*ret_signal = SIGINT;
	else if (has_key(data, (size_t)n, mode.c_cc[VQUIT]))
		*ret_signal = SIGQUIT;
	return (size_t)n;
}

int
terminal_resize(int fd, unsigned short rows, unsigned short columns)
{
	const struct winsize size = {.ws_row = rows, .ws_col = columns};
	struct winsize old;

	if (ioctl(fd, TIOCGWINSZ, &old) < 0 || (old.ws_row == rows && old.ws_col == columns) ||
	    ioctl(fd, TIOCSWINSZ, &size) < 0)
		return 0;
	return kernel_sends_signals(fd) ? 0 : SIGWINCH;
}
