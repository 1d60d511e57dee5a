/*
 * pidfd: see the header.
 */
#include "lib/linux/pidfd.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/procfs.h"

/* struct pidfd_info of linux/pidfd.h, which old headers lack: the version of 64 bytes. */
struct end_info {
	uint64_t mask;
	uint32_t ids[13];
	int32_t exit_code;
};

#define INFO_EXIT (UINT64_C(1) << 3)
#define INFO_GET  _IOWR(0xFF, 11, struct end_info)

int
pidfd_open_process(pid_t pid)
{
	long fd = syscall(SYS_pidfd_open, pid, 0U);

	return fd < 0 ? -errno : (int)fd;
}

bool
pidfd_has_ended(int fd)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	return poll(&p, 1, 0) > 0;
}

int
pidfd_signal(int fd, int signal)
{
	return syscall(SYS_pidfd_send_signal, fd, signal, NULL, 0U) < 0 ? -errno : 0;
}

int
pidfd_wait_status(int fd, pid_t pid)
{
	struct end_info info = {.mask = INFO_EXIT};
	struct procfs_stat st;
	int status = procfs_stat(pid, &st) == 0 && st.state == 'Z' ? st.wait_status : -1;

	if (status < 0 && ioctl(fd, INFO_GET, &info) == 0 && (info.mask & INFO_EXIT))
		status = info.exit_code;
	return status;
}
