/*
 * fd: checked helpers for descriptors. Must not know what a descriptor is for.
 */
#include "lib/util/fd.h"
#include "lib/util/procfs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <stdlib.h>
#include <unistd.h>

void
fd_close(int *fd)
{
	int saved = errno;

	if (*fd >= 0)
		(void)close(*fd); /* Linux releases the descriptor whatever it returns. */
	*fd = -1;
	errno = saved;
}

int
fd_set_nonblocking(int fd, bool on)
{
	int value = on;

	return ioctl(fd, FIONBIO, &value) < 0 ? -errno : 0;
}

int
fd_set_cloexec(int fd, bool on)
{
	int flags = fcntl(fd, F_GETFD), wanted;

	if (flags == -1)
		return -errno;
	wanted = on ? flags | FD_CLOEXEC : flags & ~FD_CLOEXEC;
	if (wanted != flags && fcntl(fd, F_SETFD, wanted) == -1)
		return -errno;
	return 0;
}

int
fd_ensure_standard(void)
{
	int r = 0;

	/* open() takes the lowest free number. */
	for (int fd = 0; fd <= 2 && r == 0; fd++)
		if (fcntl(fd, F_GETFD) == -1 && open("/dev/null", O_RDWR) == -1)
			r = -errno;
	return r;
}

int
fd_write_all(int fd, const void *data, size_t len)
{
	const char *at = data;
	ssize_t n;

	while (len > 0) {
		n = write(fd, at, len);
		if (n == -1) {
			if (errno == EINTR)
				continue;
			return -errno;
		}
		at += n;
		len -= (size_t)n;
	}
	return 0;
}

int
fd_count_open(void)
{
	struct procfs fds;
	int n = 0, r = procfs_open(&fds, PROCFS_SELF, "fd");

	while (procfs_next_entry(&fds) >= 0)
		n++;
	procfs_close(&fds);
	return r < 0 ? r : n - 1; /* Less the one that was reading. */
}

void
fd_set_cloexec_from(int first)
{
	struct procfs fds;

	if (procfs_open(&fds, PROCFS_SELF, "fd") < 0) {
		for (long fd = first, end = sysconf(_SC_OPEN_MAX); fd < end && fd < 65536; fd++)
			(void)fd_set_cloexec((int)fd, true);
		return;
	}
	for (int fd; (fd = procfs_next_entry(&fds)) >= 0;)
		if (fd >= first)
			(void)fd_set_cloexec(fd, true);
	procfs_close(&fds);
}
