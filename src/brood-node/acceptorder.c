/*
 * acceptorder: moves a listener to the end of epoll's ready list, by removing it and adding it again.
 * libuv is not told. It tolerates a descriptor that is already in the set, since it leaves some there itself.
 */
#include "brood-node/acceptorder.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#include "lib/util/procfs.h"

#define RETRY_MS 1

/* Each exported function writes one of these before it reads the other. So either a move sees the
 * stop and does not begin, or the stop sees the move and resets moving_fd. */
static atomic_int moving_fd = -1;
static atomic_bool is_disabled;

static struct epoll_event
libuv_registration(int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = 0};

	event.data.fd = fd;
	return event;
}

/* libuv does not promise how it registers a descriptor, so ask the kernel; see proc(5). */
static bool
has_expected_registration(int set, int fd)
{
	struct epoll_event event = libuv_registration(fd);
	bool is_found = false;
	struct procfs info;
	const char *line;
	char expected[80];

	(void)snprintf(expected, sizeof(expected), "tfd: %8d events: %8x data: %16" PRIx64, fd,
	    event.events | EPOLLERR | EPOLLHUP, event.data.u64);
	(void)procfs_open_fdinfo(&info, PROCFS_SELF, set); /* then it is empty */
	while (!is_found && (line = procfs_next_line(&info)))
		is_found = strncmp(line, expected, strlen(expected)) == 0;
	procfs_close(&info);
	return is_found;
}

static int
add_to_set(int set, int fd)
{
	struct epoll_event event = libuv_registration(fd);

	return epoll_ctl(set, EPOLL_CTL_ADD, fd, &event);
}

static void
move_listener(int set, int client, int listener)
{
	if (add_to_set(set, client) < 0 || epoll_ctl(set, EPOLL_CTL_DEL, listener, NULL) < 0)
		return;
	/* Only a shortage in the kernel can prevent this. libuv would abort if it met one. */
	while (add_to_set(set, listener) < 0 && (errno == ENOMEM || errno == ENOSPC))
		(void)poll(NULL, 0, RETRY_MS);
}

void
acceptorder_read_first(int set, int client, int listener)
{
	static bool is_checked;

	if (!is_checked && !has_expected_registration(set, listener))
		atomic_store(&is_disabled, true);
	is_checked = true;
	atomic_store(&moving_fd, listener);
	if (!atomic_load(&is_disabled))
		move_listener(set, client, listener);
	if (atomic_exchange(&moving_fd, -1) != listener)
		(void)epoll_ctl(set, EPOLL_CTL_DEL, listener, NULL);
}

void
acceptorder_stop(int set, int listener)
{
	int expected = listener;

	atomic_store(&is_disabled, true);
	(void)atomic_compare_exchange_strong(&moving_fd, &expected, -1);
	(void)epoll_ctl(set, EPOLL_CTL_DEL, listener, NULL);
}
