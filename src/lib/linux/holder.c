/*
 * holder: see holder.h. Two tables of the kernel are joined: /proc/net/tcp gives the inode of the
 * socket, /proc/PID/fd the process that has it open. The master runs this only when a bind has failed.
 */
#include "lib/linux/holder.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "lib/util/array.h"
#include "lib/util/clock.h"
#include "lib/util/mem.h"
#include "lib/util/procfs.h"
#include "lib/util/str.h"

#define SEARCH_MAX_US 50000
#define LIST_MAX_US   1000000 /* only the CLI lists, and a busy machine must not hide ports */
#define STATE_LISTEN  0x0a
#define STATE_BOUND   0x07 /* of a UDP socket */

struct holder_socket {
	ino_t inode;
	struct holder_place place;
};

/* words: the address as the kernel prints it, 8 hex digits for each 32 bits in the byte order of this
 * machine. */
static void
set_place(struct holder_place *p, const char *words, unsigned port)
{
	struct in6_addr address = {0};
	char text[INET6_ADDRSTRLEN] = "";
	bool is_v6 = strlen(words) == 32, is_any = strspn(words, "0") == strlen(words);

	for (size_t i = 0; words[8 * i] && i < 4; i++) {
		char word[9];

		(void)snprintf(word, sizeof(word), "%.8s", words + 8 * i);
		address.s6_addr32[i] = (uint32_t)strtoul(word, NULL, 16);
	}
	(void)inet_ntop(is_v6 ? AF_INET6 : AF_INET, &address, text, sizeof(text));
	p->port = (uint16_t)port;
	(void)snprintf(p->address, sizeof(p->address), is_v6 && !is_any ? "[%s]:%u" : "%s:%u",
	    is_any ? "*" : text, port);
}

/* Adds the sockets in a file such as "net/tcp" that have the wanted state and port (0 = any). Lines are
 * "sl local:port remote:port st tx:rx tr:when retrnsmt uid timeout inode ...", in hex up to the state. */
static void
add_sockets(struct holder_table *t, pid_t pid, const char *name, unsigned wanted_state,
    uint16_t wanted_port)
{
	struct procfs file;
	const char *line;

	(void)procfs_open(&file, pid, name);
	while ((line = procfs_next_line(&file))) {
		unsigned port, state;
		unsigned long inode;
		char words[33];

		if (sscanf(line,
		        " %*d: %32[0-9A-Fa-f]:%x %*[0-9A-Fa-f]:%*x %x %*x:%*x %*x:%*x %*x %*u %*d %lu",
		        words, &port, &state, &inode) != 4)
			continue; /* the headings */
		/* Connections follow, of which there may be hundreds of thousands. */
		if (wanted_state == STATE_LISTEN && state != STATE_LISTEN)
			break;
		if (state != wanted_state || inode == 0 ||
		    (wanted_port != 0 && port != wanted_port))
			continue;
		if (ARRAY_RESERVE(t->sockets, t->cap, t->len + 1) < 0)
			break;
		t->sockets[t->len].inode = inode;
		set_place(&t->sockets[t->len++].place, words, port);
	}
	procfs_close(&file);
}

void
holder_table_done(struct holder_table *table)
{
	mem_free(table->sockets);
	*table = (struct holder_table){0};
}

/* Returns the address of the next descriptor in fds that is a socket in the table, or NULL. */
static const struct holder_place *
next_place(const struct holder_table *t, struct procfs *fds, uint64_t give_up_us)
{
	char link[PROCFS_LINK_SIZE];
	int fd;

	while ((fd = procfs_next_entry(fds)) >= 0 && clock_now_us() < give_up_us) {
		ino_t inode = procfs_fd_link(fds, fd, link) == 0 ? procfs_socket_inode(link) : 0;

		for (size_t i = 0; inode != 0 && i < t->len; i++)
			if (t->sockets[i].inode == inode)
				return &t->sockets[i].place;
	}
	return NULL;
}

/* A process chooses its own name, so it is escaped like any foreign text. */
static void
read_name(pid_t pid, char name[64])
{
	struct str escaped = {0};
	char comm[32];

	(void)procfs_read(pid, "comm", comm, sizeof(comm));
	str_add_escaped(&escaped, comm, strcspn(comm, "\n"));
	(void)snprintf(name, 64, "%.63s", str_text(&escaped));
	str_free(&escaped);
}

int
holder_find(uint16_t port, bool udp, pid_t *ret_pid, char name[64])
{
	const uint64_t give_up_us = clock_now_us() + SEARCH_MAX_US;
	const unsigned state = udp ? STATE_BOUND : STATE_LISTEN;
	struct holder_table table = {0};
	struct procfs all, fds;
	int pid, result = -ENOENT;

	if (port == 0)
		return -ENOENT;
	add_sockets(&table, PROCFS_SELF, udp ? "net/udp" : "net/tcp", state, port);
	add_sockets(&table, PROCFS_SELF, udp ? "net/udp6" : "net/tcp6", state, port);
	(void)procfs_open(&all, PROCFS_ROOT, "");
	while (result < 0 && table.len > 0 && (pid = procfs_next_entry(&all)) >= 0 &&
	       clock_now_us() < give_up_us) {
		(void)procfs_open(&fds, pid, "fd");
		if (next_place(&table, &fds, give_up_us)) {
			*ret_pid = pid;
			read_name(pid, name);
			result = 0;
		}
		procfs_close(&fds);
	}
	procfs_close(&all);
	holder_table_done(&table);
	return result;
}

static bool
has_port(const struct holder_place *places, size_t len, uint16_t port)
{
	for (size_t i = 0; i < len; i++)
		if (places[i].port == port)
			return true;
	return false;
}

/* Returns false if the process certainly has no TCP socket. */
static bool
may_have_tcp_socket(pid_t pid, uint64_t give_up_us)
{
	char link[PROCFS_LINK_SIZE], path[64], protocol[32];
	struct procfs fds;
	bool found = false;
	int fd;

	(void)procfs_open(&fds, pid, "fd");
	while (!found && (fd = procfs_next_entry(&fds)) >= 0 && clock_now_us() < give_up_us) {
		if (procfs_fd_link(&fds, fd, link) < 0 || procfs_socket_inode(link) == 0)
			continue;
		(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
		found = getxattr(path, "system.sockprotoname", protocol, sizeof(protocol)) <= 0 ||
		        memmem(protocol, strnlen(protocol, sizeof(protocol)), "TCP", 3) != NULL;
	}
	procfs_close(&fds);
	return found;
}

/* Makes the table that of the network namespace of pid. Reading net/tcp walks the kernel's hash table of
 * all connections, which takes milliseconds even if it is empty. */
static void
load_table(struct holder_table *table, pid_t pid)
{
	char network[sizeof(table->network)];

	if (procfs_readlink(pid, "ns/net", network, sizeof(network)) >= 0 &&
	    strcmp(network, table->network) == 0)
		return;
	holder_table_done(table);
	memcpy(table->network, network, sizeof(network));
	add_sockets(table, pid, "net/tcp", STATE_LISTEN, 0);
	add_sockets(table, pid, "net/tcp6", STATE_LISTEN, 0);
}

size_t
holder_places(
    struct holder_table *table, const pid_t *pids, size_t len, struct holder_place *ret, size_t max)
{
	const uint64_t began_us = clock_now_us() - table->spent_us, give_up_us = began_us + LIST_MAX_US;
	size_t found = 0;

	for (size_t i = 0; i < len; i++) {
		const struct holder_place *place;
		struct procfs fds;

		if (!may_have_tcp_socket(pids[i], give_up_us))
			continue;
		load_table(table, pids[0]);
		(void)procfs_open(&fds, pids[i], "fd");
		while (found < max && (place = next_place(table, &fds, give_up_us)))
			if (!has_port(ret, found, place->port))
				ret[found++] = *place;
		procfs_close(&fds);
	}
	table->spent_us = clock_now_us() - began_us;
	return found;
}
