/*
 * bind: brood-bind.so, preloaded into programs that bind for themselves (take = bind). The
 * program's own bind() and listen() on an address of the configuration become the slot's socket;
 * everything else is as it was.
 *
 * This runs inside a foreign process, in any of its threads, in children between fork and exec, and
 * in programs that never heard of a socket. So: no memory from the heap, no thread, no signal, no
 * output but one line where an operator must know, nothing done before the program asks but hiding
 * our descriptors, errno as libc leaves it. What cannot be known is not guessed: then libc's own
 * function is what the program gets.
 *
 *   shim.c     start, the real functions, the descriptors that are ours
 *   hold.c     who in this process has a listener: hints, verified by the socket's inode
 *   fdswap.c     one socket put in the place of another: duplicates, epoll sets, options
 *   calls.c    sockets
 *   numbers.c  close, dup, fcntl: what may not hit our descriptors
 *   data.c     datagrams, whose senders have addresses
 *   unixfiles.c    the file of a UNIX socket
 *
 * The functions that stand before libc's are named shim_NAME and get their symbol by SHIM(): the
 * headers' own prototypes have attributes, unions and redirections that a definition must not meet.
 */
#ifndef BROOD_BIND_BIND_H
#define BROOD_BIND_BIND_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <time.h>

#include "lib/bindmatch/match.h"

#define SHIM(symbol) __asm__(#symbol) __attribute__((visibility("default")))

#define BIND_DUPS_MAX      32        /* of one socket, in one process */

/* --- shim.c --------------------------------------------------------------------------------- */

struct epoll_event;
struct timespec;

/* libc's own, or what stands before it. */
struct real {
	int (*socket)(int, int, int);
	int (*bind)(int, const struct sockaddr *, socklen_t);
	int (*connect)(int, const struct sockaddr *, socklen_t);
	int (*listen)(int, int);
	int (*accept)(int, struct sockaddr *, socklen_t *);
	int (*accept4)(int, struct sockaddr *, socklen_t *, int);
	int (*getsockname)(int, struct sockaddr *, socklen_t *);
	int (*getpeername)(int, struct sockaddr *, socklen_t *);
	int (*getsockopt)(int, int, int, void *, socklen_t *);
	int (*setsockopt)(int, int, int, const void *, socklen_t);
	int (*shutdown)(int, int);
	int (*close)(int);
	int (*close_range)(unsigned, unsigned, int); /* NULL: not of this libc */
	int (*dup)(int);
	int (*dup2)(int, int);
	int (*dup3)(int, int, int);
	int (*fcntl)(int, int, ...);
	int (*ioctl)(int, unsigned long, ...);
	ssize_t (*recvfrom)(int, void *, size_t, int, struct sockaddr *, socklen_t *);
	ssize_t (*recvmsg)(int, struct msghdr *, int);
	int (*recvmmsg)(int, struct mmsghdr *, unsigned, int, struct timespec *);
	int (*unlink)(const char *);
	int (*unlinkat)(int, const char *, int);
	int (*remove)(const char *);
	int (*chmod)(const char *, mode_t);
	int (*fchmodat)(int, const char *, mode_t, int);
	int (*chown)(const char *, uid_t, gid_t);
	int (*lchown)(const char *, uid_t, gid_t);
	int (*fchownat)(int, const char *, uid_t, gid_t, int);
};

struct shim {
	bool active;		/* there is something to give */
	bool has_unix;
	bool assists;		/* BROOD_BIND_ASSIST: the master traps calls, but cannot read sockets */
	size_t len;
	struct bind_listener l[BIND_LISTENERS_MAX + 1];	/* with the channel */
};
extern struct shim shim;

const struct real *real(void);
/* Whether fd is ours; the program shall not find, use or close it. */
bool shim_hides(int fd);
/* The program wants that number: ours gets another. */
void shim_make_room(int fd);
/* Tells the master, once, that the program listens. */
void shim_tell_ready(void);
/* For children of another program: somebody of this worker has bound it. */
void shim_claim(struct bind_listener *l);
/* One line for the operator, on stderr: "brood-bind: WHERE WHAT: WHY". */
void shim_say(const char *where, const char *what, const char *why);
#define SHIM_PORT_TEXT 6
const char *shim_port_text(uint16_t port, char out[SHIM_PORT_TEXT]);

/* --- hold.c --------------------------------------------------------------------------------- */

/* What is known of a descriptor, one byte. It may be stale: descriptors are also closed in ways that
 * nobody sees, and by children that share our memory but not our descriptors. So what matters is
 * verified, and a new socket overwrites what its number was. */
#define HINT_NONE      0U
#define HINT_INDEX     0x3fU	/* 1..32: that listener, less one */
#define HINT_ASIDE     0x3eU	/* see hold_aside() */
#define HINT_ACCEPTED  0x3fU	/* a connection, or a duplicate of one */
#define HINT_MIND(m)   ((unsigned)(m) << 6)

void hold_born(int fd, unsigned hint);
unsigned hold_hint(int fd);
enum bind_mind hold_mind(int fd);
/* The listener that fd looks like / is; NULL. */
struct bind_listener *hold_hinted(int fd);
struct bind_listener *hold_listener(int fd);
/* Whether a descriptor of this process, but fd and our own, is that listener. */
bool hold_is_held(const struct bind_listener *l, int fd);

/* A second socket that the program binds to an address which the same listener answers, beside the
 * first (0.0.0.0 and [::] with listen = *): the first gets all connections, this one is left aside,
 * listening where nobody comes. */
bool hold_aside(int fd, const struct bind_address *asked, const struct sockaddr *sa, socklen_t len);
/* Whether one that is left aside, other than fd, has an address that overlaps. */
bool hold_aside_overlaps(const struct bind_address *asked, int fd);
/* The address that it was asked for; false: it is none. */
bool hold_aside_name(int fd, struct sockaddr_storage *ret, socklen_t *ret_len);

/* --- fdswap.c --------------------------------------------------------------------------------- */

/* Descriptors of this process that are the same socket as fd become socket `with`, each with its
 * number, its close-on-exec flag, its places in epoll sets. 0 or a negative errno. */
int swap_socket(int fd, int with, unsigned hint);
/* fd is about to be closed, but its socket lives on: off the epoll sets, as it would have been. */
void swap_forget(int fd);
/* What the program set on its socket, and a connection inherits, goes over to ours. */
void swap_options(int from, int to);
/* Makes a trapped call, during which the master may replace socket fd. The new socket gets the options
 * and epoll registrations of the old one. Returns what the call returns, with its errno. */
int swap_across(int fd, int (*call)(int fd, const void *arg), const void *arg);

/* --- unixfiles.c -------------------------------------------------------------------------------- */

/* The UNIX listener whose file path is, below directory at; NULL. */
struct bind_listener *files_listener(int at, const char *path);

#endif
