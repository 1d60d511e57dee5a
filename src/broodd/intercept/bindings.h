/*
 * bindings: what the master remembers about the sockets that a worker's program is setting up.
 *
 * listen() is only intercepted for a socket whose bind() was, which leaves port 0 alone. The table
 * also lets the master refuse a second bind() within one worker, as the kernel would. Where the
 * master cannot copy descriptors, it is the only source of a socket's address and options.
 */
#ifndef BROOD_PROCESS_BINDINGS_H
#define BROOD_PROCESS_BINDINGS_H

#include <jansson.h>
#include <sys/socket.h>
#include <sys/types.h>

#include "lib/bindmatch/match.h"
#include "lib/spawn/trap.h"

struct proc;
struct progsock;

enum binding_state {
	BINDING_UNBOUND, /* only options are known */
	BINDING_NATIVE, /* the kernel bound it, and brood leaves it alone */
	BINDING_UNSHARED, /* the same, but it is a server that brood would have liked to share */
	BINDING_RESERVED, /* the master bound it */
	BINDING_LISTENING, /* it is a listening socket of the master */
	BINDING_STATE_MAX
};

struct binding {
	ino_t inode;
	pid_t pid; /* the process and descriptor of the last call */
	int number;
	enum binding_state state;
	ino_t origin; /* LISTENING: the socket that it replaced */
	struct bind_address at; /* what the program asked for */
	bool reuse_address, reuse_port; /* as the program had them at bind() */
	const char *obstacle; /* UNSHARED: why; a constant, or NULL */
	int options[TRAP_OPTIONS]; /* values for trap_options[] */
	unsigned options_set; /* one bit for each */
	struct binding *next;
};

/* Returns the entry for the socket with that inode, or NULL. */
struct binding *bindings_find(const struct proc *p, ino_t inode);
/* Returns the entry for descriptor `number` of process pid, and adds it if it is new. This may evict
 * the oldest entry. Returns NULL if there is no memory. */
struct binding *bindings_get(struct proc *p, pid_t pid, int number, ino_t inode);
/* Records a trapped setsockopt(). */
void bindings_set_option(struct binding *b, unsigned option, int value);
/* Sets the recorded options on the stand-in for the program's socket. */
void bindings_replay(const struct binding *b, const struct progsock *s);
/* Returns true if the kernel would refuse to bind b, or to let it listen, because of another socket
 * that the worker still has open. Descriptors below first_own were passed in by the master. */
bool bindings_conflict(const struct proc *p, const struct binding *b, int first_own);

/* For another master: the bound sockets as a list, which bindings_load() gives to the same worker. */
json_t *bindings_save(const struct proc *p);
void bindings_load(struct proc *p, const json_t *list);
void bindings_free(struct proc *p);

#endif
