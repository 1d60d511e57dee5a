/*
 * sockopts: carries the options that a program has set over to the socket that replaces its own.
 * brood-bind.so uses this too, so nothing here allocates memory.
 */
#ifndef BROOD_BINDMATCH_SOCKOPTS_H
#define BROOD_BINDMATCH_SOCKOPTS_H

#include <sys/socket.h>

#define SOCKOPTS_MAX 48

struct sockopts {
	struct sockopt {
		socklen_t len; /* 0 = the socket has no such option */
		bool is_default; /* a new socket has the same value */
		union {
			int number;
			char bytes[32];
		};
	} values[SOCKOPTS_MAX];
};

/* Reads the options of socket fd. */
void sockopts_read(int fd, struct sockopts *ret);
/* Sets those that differ from their defaults on socket `to`, as far as it has them. With reset, the
 * others go back to their defaults, except for TCP_NODELAY and those that the kernel tunes. */
void sockopts_write(const struct sockopts *from, int to, bool reset);

#endif
