/*
 * pidfd: see the header.
 */
#include "lib/linux/pidfd.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/linux/proc.h"

/* struct pidfd_info of linux/pidfd.h, which old headers lack: the version of 64 bytes. */
struct end_info {
	uint64_t mask;
	uint32_t ids[13];
	int32_t exit_code;
};

#define INFO_EXIT     (UINT64_C(1) << 3)
#define INFO_GET      _IOWR(0xFF, 11, struct end_info)
#define STATUS_FIELDS 49 /* in /proc/PID/stat, from the state to the exit code */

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

/* Returns the status of a zombie, or -1 if the process is none. */
static int
read_zombie(pid_t pid)
{
	char path[32], text[1024];
	const char *at;

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return -1;
	at = strrchr(text, ')'); /* the name in front may hold anything */
	if (!at || at[1] != ' ' || at[2] != 'Z')
		return -1;
	at += 2;
	for (int i = 0; at && i < STATUS_FIELDS; i++) {
		at = strchr(at, ' ');
		at = at ? at + 1 : NULL;
	}
	return at ? (int)strtol(at, NULL, 10) : -1;
}

int
pidfd_wait_status(int fd, pid_t pid)
{
	struct end_info info = {.mask = INFO_EXIT};
	int status = read_zombie(pid);

	if (status < 0 && ioctl(fd, INFO_GET, &info) == 0 && (info.mask & INFO_EXIT))
		status = info.exit_code;
	return status;
}
