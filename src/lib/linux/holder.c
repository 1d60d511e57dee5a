/*
 * holder: see holder.h. Two tables of the kernel are joined: /proc/net/tcp gives the inode of the
 * socket, /proc/PID/fd the process that has it open. The master runs this only when a bind has failed.
 */
#include "lib/linux/holder.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"

#define SEARCH_MAX_US 50000
#define INODES_MAX    64
#define STATE_LISTEN  0x0a
#define STATE_BOUND   0x07 /* of a UDP socket */

struct search {
	unsigned long inodes[INODES_MAX];
	size_t n;
	uint64_t give_up_us;
};

/* Lines are "sl local:port remote:port st tx:rx tr:when retrnsmt uid timeout inode ...", in hex
 * up to the state. */
static void
add_inodes(struct search *search, const char *table, uint16_t port, unsigned wanted_state)
{
	FILE *f = fopen(table, "re");
	char line[512];

	if (!f)
		return;
	while (search->n < INODES_MAX && fgets(line, sizeof(line), f)) {
		unsigned local, state;
		unsigned long inode;

		if (sscanf(line,
		        " %*d: %*[0-9A-Fa-f]:%x %*[0-9A-Fa-f]:%*x %x %*x:%*x %*x:%*x %*x %*u %*d "
		        "%lu",
		        &local, &state, &inode) != 3)
			continue; /* the headings */
		/* Connections follow, of which there may be hundreds of thousands. */
		if (wanted_state == STATE_LISTEN && state != STATE_LISTEN)
			break;
		if (local == port && state == wanted_state && inode != 0)
			search->inodes[search->n++] = inode;
	}
	(void)fclose(f);
}

static bool
link_is_wanted(const struct search *search, const char *target)
{
	unsigned long inode;

	if (sscanf(target, "socket:[%lu]", &inode) != 1)
		return false;
	for (size_t i = 0; i < search->n; i++)
		if (search->inodes[i] == inode)
			return true;
	return false;
}

static bool
process_has(const struct search *search, const char *pid)
{
	char path[64], target[64];
	struct dirent *entry;
	bool found = false;
	DIR *dir;

	(void)snprintf(path, sizeof(path), "/proc/%.20s/fd", pid);
	dir = opendir(path);
	if (!dir)
		return false;
	while (!found && (entry = readdir(dir)) && clock_now_us() < search->give_up_us) {
		ssize_t len = readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);

		target[len > 0 ? len : 0] = '\0';
		found = link_is_wanted(search, target);
	}
	(void)closedir(dir);
	return found;
}

/* A process chooses its own name, so it is escaped like any foreign text. */
static void
read_name(pid_t pid, char name[64])
{
	char path[64], comm[32] = "";
	struct str escaped = {0};
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/comm", (int)pid);
	f = fopen(path, "re");
	if (f) {
		if (fgets(comm, sizeof(comm), f))
			comm[strcspn(comm, "\n")] = '\0';
		(void)fclose(f);
	}
	str_add_escaped(&escaped, comm, strlen(comm));
	(void)snprintf(name, 64, "%.63s", str_text(&escaped));
	str_free(&escaped);
}

int
holder_find(uint16_t port, bool udp, pid_t *ret_pid, char name[64])
{
	struct search search = {.give_up_us = clock_now_us() + SEARCH_MAX_US};
	const unsigned state = udp ? STATE_BOUND : STATE_LISTEN;
	int result = -ENOENT;
	struct dirent *entry;
	DIR *proc;

	add_inodes(&search, udp ? "/proc/net/udp" : "/proc/net/tcp", port, state);
	add_inodes(&search, udp ? "/proc/net/udp6" : "/proc/net/tcp6", port, state);
	proc = search.n > 0 ? opendir("/proc") : NULL;
	if (!proc)
		return -ENOENT;
	while (result < 0 && (entry = readdir(proc)) && clock_now_us() < search.give_up_us) {
		if (!isdigit((unsigned char)entry->d_name[0]) ||
		    !process_has(&search, entry->d_name))
			continue;
		*ret_pid = (pid_t)strtol(entry->d_name, NULL, 10);
		read_name(*ret_pid, name);
		result = 0;
	}
	(void)closedir(proc);
	return result;
}

/* --- where processes listen ------------------------------------------------------------------- */

#define LISTENERS_MAX 1024

struct socket_place {
	unsigned long inode;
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

/* Reads the listening sockets in the network of a process. The kernel lists them before all others. Returns the
 * new number of items in all. */
static size_t
add_listening(struct socket_place *all, size_t len, pid_t pid, const char *table)
{
	char path[64], line[512], words[33];
	unsigned port, state;
	unsigned long inode;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/net/%s", (int)pid, table);
	f = fopen(path, "re");
	if (!f || !fgets(line, sizeof(line), f))
		line[0] = '\0'; /* the headings */
	while (f && len < LISTENERS_MAX && fgets(line, sizeof(line), f) &&
	       sscanf(line,
	           " %*d: %32[0-9A-Fa-f]:%x %*[0-9A-Fa-f]:%*x %x %*x:%*x %*x:%*x %*x %*u %*d %lu",
	           words, &port, &state, &inode) == 4 &&
	       state == STATE_LISTEN) {
		all[len].inode = inode;
		set_place(&all[len++].place, words, port);
	}
	if (f)
		(void)fclose(f);
	return len;
}

static const struct holder_place *
find_place(const struct socket_place *all, size_t len, const char *target)
{
	unsigned long inode;

	if (sscanf(target, "socket:[%lu]", &inode) != 1)
		return NULL;
	for (size_t i = 0; i < len; i++)
		if (all[i].inode == inode)
			return &all[i].place;
	return NULL;
}

static bool
has_port(const struct holder_place *places, size_t len, uint16_t port)
{
	for (size_t i = 0; i < len; i++)
		if (places[i].port == port)
			return true;
	return false;
}

size_t
holder_places(const pid_t *pids, size_t len, struct holder_place *ret, size_t max)
{
	uint64_t give_up_us = clock_now_us() + SEARCH_MAX_US;
	size_t found = 0, all_len = 0;
	struct socket_place *all = len > 0 ? mem_calloc(LISTENERS_MAX, sizeof(*all)) : NULL;

	if (!all)
		return 0;
	all_len = add_listening(all, all_len, pids[0], "tcp");
	all_len = add_listening(all, all_len, pids[0], "tcp6");
	for (size_t i = 0; i < len && all_len > 0 && clock_now_us() < give_up_us; i++) {
		char path[64], target[64];
		struct dirent *entry;
		DIR *dir;

		(void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pids[i]);
		dir = opendir(path);
		while (dir && found < max && (entry = readdir(dir))) {
			ssize_t n =
			    readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);
			const struct holder_place *place;

			target[n > 0 ? n : 0] = '\0';
			place = find_place(all, all_len, target);
			if (place && !has_port(ret, found, place->port))
				ret[found++] = *place;
		}
		if (dir)
			(void)closedir(dir);
	}
	mem_free(all);
	return found;
}
