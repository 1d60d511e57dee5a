/*
 * A server's child runs the same program as its parent and shares one of its TCP sockets. That rules
 * out the commands with which a start script polls for its database.
 */
#include "broodd/worker/prefork.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#include "lib/cmdline/classify.h"
#include "lib/linux/proc.h"
#include "lib/util/procfs.h"
#include "lib/util/words.h"

/* These bound the time that a search takes. */
#define CHILDREN_MAX 8
#define FDS_MAX      128
#define SOCKETS_MAX  16

struct tcp_sockets {
	ino_t inodes[SOCKETS_MAX];
	size_t len;
};

/* Unlike /proc/net/tcp, the attribute also covers a socket that is bound and not yet listening. */
static bool
is_tcp(pid_t pid, int fd)
{
	char path[64], name[32] = "";

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
	return getxattr(path, "system.sockprotoname", name, sizeof(name) - 1) > 0 &&
	       word_begins(name, "TCP");
}

static void
list_tcp_sockets(pid_t pid, struct tcp_sockets *ret)
{
	char link[PROCFS_LINK_SIZE];
	struct procfs fds;

	ret->len = 0;
	(void)procfs_open(&fds, pid, "fd");
	for (int n = 0; n < FDS_MAX && ret->len < SOCKETS_MAX; n++) {
		int fd = procfs_next_entry(&fds);

		if (fd < 0)
			break;
		if (procfs_fd_link(&fds, fd, link) == 0 && procfs_socket_inode(link) != 0 &&
		    is_tcp(pid, fd))
			ret->inodes[ret->len++] = procfs_socket_inode(link);
	}
	procfs_close(&fds);
}

static bool
is_server_child(pid_t child, const char *program, const struct tcp_sockets *parents)
{
	struct tcp_sockets own;
	struct procfs_stat st;
	char path[PATH_MAX];

	/* A zombie has neither a program nor sockets, but it has an exit status. */
	if (procfs_stat(child, &st) == 0 && st.state == 'Z')
		return st.wait_status > 0;
	if (procfs_readlink(child, "exe", path, sizeof(path)) <= 0 || strcmp(path, program) != 0)
		return false;
	list_tcp_sockets(child, &own);
	for (size_t i = 0; i < own.len; i++)
		for (size_t k = 0; k < parents->len; k++)
			if (own.inodes[i] == parents->inodes[k])
				return true;
	return false;
}

/* The program of a script's shell may have any name, such as busybox, so this reads argv[0]. */
static bool
is_shell(pid_t pid)
{
	char name[256];

	return procfs_read(pid, "cmdline", name, sizeof(name)) <= 0 ||
	       classify_program(name) == PROGRAM_SHELL;
}

pid_t
prefork_find_eldest(pid_t pid)
{
	pid_t children[CHILDREN_MAX];
	int len = proc_children_of(pid, 0, children, CHILDREN_MAX);
	struct tcp_sockets sockets;
	char program[PATH_MAX];

	if (len <= 0 || procfs_readlink(pid, "exe", program, sizeof(program)) <= 0 || is_shell(pid))
		return 0;
	list_tcp_sockets(pid, &sockets);
	for (int i = 0; i < len && i < CHILDREN_MAX && sockets.len > 0; i++)
		if (is_server_child(children[i], program, &sockets))
			return children[i];
	return 0;
}
