/*
 * fd: checked helpers for descriptors. Must not know what a descriptor is for.
 */
#include "lib/util/fd.h"

#include <dirent.h>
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
	DIR *dir = opendir("/proc/self/fd");
	struct dirent *entry;
	int n = 0;

	if (!dir)
		return -errno;
	while ((entry = readdir(dir))) {
		if (entry->d_name[0] != '.')
			n++;
	}
	(void)closedir(dir);
	return n - 1; /* Less the one that was reading. */
}

void
fd_set_cloexec_from(int first)
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *e;

	if (!dir) {
		for (long fd = first, end = sysconf(_SC_OPEN_MAX); fd < end && fd < 65536; fd++)
			(void)fd_set_cloexec((int)fd, true);
		return;
	}
	while ((e = readdir(dir))) {
		int fd = (int)strtol(e->d_name, NULL, 10);

		if (fd >= first)
			(void)fd_set_cloexec(fd, true);
	}
	(void)closedir(dir);
}
