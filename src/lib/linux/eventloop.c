/*
 * eventloop: see the header.
 */
#include "lib/linux/eventloop.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/linux/proc.h"

#define FDS_MAX    256 /* a program has few descriptors when it gets ready */
#define SOCKET_MAX 8 /* numbers by which the program may know the socket */
#define FAMILY_MAX 64 /* descendants of a worker that is looked at */
#define TASKS_MAX  64 /* threads of a process */
#define LINE_SIZE  256

struct look {
	pid_t pid;
	ino_t inode;
	int numbers[SOCKET_MAX];
	size_t numbers_len;
	bool accepts; /* also look for accept(), and recv() for datagrams */
	bool found;
};

/* A line of an epoll set has "ino:" with the inode of what it holds; older kernels lack it. */
static void
look_into_set(struct look *x, const char *number)
{
	char path[64], line[LINE_SIZE];
	const char *inode;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%.20s", (int)x->pid, number);
	f = fopen(path, "re");
	while (f && !x->found && fgets(line, sizeof(line), f)) {
		inode = strncmp(line, "tfd:", 4) == 0 ? strstr(line, " ino:") : NULL;
		x->found = inode && strtoull(inode + 5, NULL, 16) == x->inode;
	}
	if (f)
		(void)fclose(f);
}

static int
look_at_descriptors(struct look *x)
{
	char path[64], what[64], wanted[64];
	struct dirent *e;
	ssize_t len;
	DIR *dir;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)x->pid);
	(void)snprintf(wanted, sizeof(wanted), "socket:[%llu]", (unsigned long long)x->inode);
	dir = opendir(path);
	if (!dir)
		return -errno;
	for (unsigned n = 0; n < FDS_MAX && !x->found && (e = readdir(dir)); n++) {
		len = readlinkat(dirfd(dir), e->d_name, what, sizeof(what) - 1);
		if (len < 0)
			continue;
		what[len] = '\0';
		if (strcmp(what, "anon_inode:[eventpoll]") == 0)
			look_into_set(x, e->d_name);
		else if (strcmp(what, wanted) == 0 && x->numbers_len < SOCKET_MAX)
			x->numbers[x->numbers_len++] = atoi(e->d_name);
	}
	(void)closedir(dir);
	return 0;
}

static ssize_t
read_memory(const struct look *x, unsigned long long at, void *buf, size_t size)
{
	const struct iovec to = {buf, size}, from = {(void *)(uintptr_t)at, size};

	return process_vm_readv(x->pid, &to, 1, &from, 1, 0);
}

static void
look_at_poll(struct look *x, unsigned long long at, unsigned long long n)
{
	struct pollfd fds[FDS_MAX];
	size_t len = n < FDS_MAX ? (size_t)n : FDS_MAX;

	if (read_memory(x, at, fds, len * sizeof(*fds)) != (ssize_t)(len * sizeof(*fds)))
		return;
	for (size_t i = 0; i < len; i++)
		for (size_t k = 0; k < x->numbers_len; k++)
			x->found |= fds[i].fd == x->numbers[k] && (fds[i].events & POLLIN);
}

static void
look_at_select(struct look *x, unsigned long long at)
{
	fd_set set;

	FD_ZERO(&set);
	if (at == 0 || read_memory(x, at, &set, sizeof(set) / 8) < 0)
		return;
	for (size_t k = 0; k < x->numbers_len; k++)
		x->found |= x->numbers[k] < FD_SETSIZE / 8 && FD_ISSET(x->numbers[k], &set);
}

static bool
is_number_of_socket(const struct look *x, unsigned long long number)
{
	for (size_t k = 0; k < x->numbers_len; k++)
		if ((unsigned long long)x->numbers[k] == number)
			return true;
	return false;
}

/* The file has the system call in which a thread waits, with its arguments: "7 0x7ffd52fa1a30 0x1 ...". */
static void
look_at_call(struct look *x, const char *path)
{
	unsigned long long args[2];
	char text[256];
	long call;

	if (proc_read_small(path, text, sizeof(text)) <= 0 ||
	    sscanf(text, "%ld %llx %llx", &call, &args[0], &args[1]) != 3)
		return;
#ifdef SYS_poll
	if (call == SYS_poll)
		look_at_poll(x, args[0], args[1]);
#endif
#ifdef SYS_select
	if (call == SYS_select)
		look_at_select(x, args[1]);
#endif
	if (call == SYS_ppoll)
		look_at_poll(x, args[0], args[1]);
	if (call == SYS_pselect6)
		look_at_select(x, args[1]);
	if (x->accepts && (call == SYS_accept4 || call == SYS_accept || call == SYS_recvfrom ||
	                      call == SYS_recvmsg))
		x->found |= is_number_of_socket(x, args[0]);
}

static void
look_at_threads(struct look *x)
{
	char path[96];
	struct dirent *e;
	DIR *dir;

	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)x->pid);
	dir = opendir(path);
	for (unsigned n = 0; dir && n < TASKS_MAX && !x->found && (e = readdir(dir)); n++) {
		if (e->d_name[0] == '.')
			continue;
		(void)snprintf(
		    path, sizeof(path), "/proc/%d/task/%.20s/syscall", (int)x->pid, e->d_name);
		look_at_call(x, path);
	}
	if (dir)
		(void)closedir(dir);
}

int
eventloop_has(pid_t pid, ino_t inode)
{
	struct look x = {.pid = pid, .inode = inode};
	int r = look_at_descriptors(&x);
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/syscall", (int)pid);
	if (r == 0 && !x.found && x.numbers_len > 0)
		look_at_call(&x, path);
	return r < 0 ? r : x.found;
}

static int
awaits_itself(pid_t pid, ino_t inode)
{
	struct look x = {.pid = pid, .inode = inode, .accepts = true};
	int r = look_at_descriptors(&x);

	if (r == 0 && !x.found && x.numbers_len > 0)
		look_at_threads(&x);
	return r < 0 ? r : x.found;
}

int
eventloop_awaits(pid_t pid, ino_t inode)
{
	pid_t family[FAMILY_MAX];
	int r = awaits_itself(pid, inode), n;

	if (r != 0)
		return r;
	n = proc_descendants(pid, family, FAMILY_MAX);
	for (int i = 0; i < n; i++)
		if (awaits_itself(family[i], inode) == 1)
			return 1;
	return 0;
}
