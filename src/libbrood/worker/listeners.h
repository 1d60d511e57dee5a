/*
 * listeners: where a worker's listening sockets come from: the environment (LISTEN_FDS) or, without
 * a master, addresses that it binds itself. System calls only; no loop.
 */
#ifndef BROOD_WORKER_LISTENERS_H
#define BROOD_WORKER_LISTENERS_H

#include <stdbool.h>
#include <stddef.h>

#define LISTENERS_MAX         64
#define LISTENERS_NAME_MAX    64
#define LISTENERS_ADDRESS_MAX 128

struct listener {
	int fd; /* -1: given back */
	bool is_own; /* we bound it: what is queued on it dies with us */
	bool is_unix;
	bool has_nodelay; /* its connections inherit TCP_NODELAY */
	char name[LISTENERS_NAME_MAX]; /* of LISTEN_FDNAMES, or the address; may be empty */
	char path[108]; /* of a socket file that we made, else "" */
};

struct listener_set {
	size_t n;
	bool defers_listen; /* listeners_bind() leaves listen(2) to listener_listen() */
	struct listener at[LISTENERS_MAX];
};

/* Whether LISTEN_PID, or else BROOD_PID, leaves the environment's descriptors to this process. */
bool listeners_are_ours(void);
/* How many descriptors LISTEN_FDS hands over to this process, or -EINVAL. */
int listeners_given(void);
/* Takes what LISTEN_FDS and LISTEN_FDNAMES hand over: stream sockets that listen; others are left
 * alone. names: only those, ended by NULL; NULL: all. Returns how many were handed over, also those
 * that are not in names; 0 when nothing is meant for this process, or only UDP sockets; or a negative
 * errno. */
int listeners_take(struct listener_set *set, const char *const *names);
/* Writes host and port as an address for the function below. NULL means 127.0.0.1. -EINVAL: there is no such
 * port, or the host is too long. */
int listeners_write_address(char buf[LISTENERS_ADDRESS_MAX], const char *host, int port);
/* Binds "host:port", "[v6]:port", "*:port", "port" or "unix:/path" and adds it. The host is a
 * number or localhost. Returns 0 or a negative errno. */
int listeners_bind(struct listener_set *set, const char *address);
int listener_listen(const struct listener *l);
/* True if the one socket in LISTEN_FDS is only an offer of the master's, and a program that asks for
 * address would not be reachable there. The socket is then made close-on-exec. */
bool listeners_decline_offer(const char *address);

/* The UDP socket of this name (NULL: the first) that LISTEN_FDS hands over, or -ENOENT. */
int listeners_find_udp(const char *name);
/* Opens a UDP socket at an address as above. Returns it or a negative errno. */
int listeners_bind_udp(const char *address);

/* Closes it; a socket file of ours goes with it. Nobody may watch it any more (R12). */
void listener_close(struct listener *l);
bool listener_fd_is_unix(int fd);
bool listener_fd_has_nodelay(int fd);
/* -1: it has none. */
int listener_port(int fd);

#endif
