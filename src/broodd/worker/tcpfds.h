/*
 * tcpfds: finds the TCP sockets among the first descriptors of a process.
 */
#ifndef BROOD_WORKER_TCPFDS_H
#define BROOD_WORKER_TCPFDS_H

#include <stddef.h>
#include <sys/types.h>

#define TCPFDS_MAX 128 /* descriptors to examine; this bounds the time that a search takes */

struct tcpfds {
	struct {
		int number;
		ino_t inode;
	} items[TCPFDS_MAX];
	size_t len;
};

/* Fills *ret, which stays empty if /proc does not tell. */
void tcpfds_list(pid_t pid, struct tcpfds *ret);
/* Returns true if process pid is known to have an established TCP connection. */
bool tcpfds_is_connected(pid_t pid);
/* Returns true if it is known to have a listening TCP socket. */
bool tcpfds_is_listening(pid_t pid);
/* The same, but only for ports below the default range of ephemeral ports. */
bool tcpfds_has_fixed_port(pid_t pid);
/* Returns true if it has more than TCPFDS_MAX descriptors, so that the functions above may miss a socket. */
bool tcpfds_is_partial(pid_t pid);

#endif
