/*
 * holder: who listens on a port, for the text of "address already in use", and where a process
 * listens. A look through /proc that is bounded in time; as an ordinary user it sees the processes of
 * that user only.
 */
#ifndef BROOD_SYS_HOLDER_H
#define BROOD_SYS_HOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* 0: *ret_pid holds a TCP listener (or a bound UDP socket) on the port, on whatever address, and
 * name (its comm, escaped) is filled. -ENOENT: nobody that we can see. */
int holder_find(uint16_t port, bool udp, pid_t *ret_pid, char name[64]);

struct holder_place {
	uint16_t port;
	char address[48]; /* "127.0.0.1:80", "[::1]:80", "*:80" */
};

/* The listening TCP sockets of one network namespace, read once for many calls of holder_places().
 * Starts zeroed. */
struct holder_table {
	char network[32]; /* "net:[4026531840]"; empty = not read yet */
	struct holder_socket *sockets;
	size_t len, cap;
	uint64_t spent_us; /* in all calls; after a second, they find nothing */
};

/* Finds the TCP ports on which the processes listen, each once. Returns how many are in ret. Reads
 * the table again only if pids[0] is in another network namespace than the last time. */
size_t holder_places(
    struct holder_table *table, const pid_t *pids, size_t len, struct holder_place *ret, size_t max);
void holder_table_done(struct holder_table *table);

#endif
