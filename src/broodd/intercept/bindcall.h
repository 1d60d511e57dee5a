/*
 * bindcall: decides which socket a worker's program gets when it calls bind() and listen() itself
 * (take = auto).
 *
 * At bind() the program gets a socket that is bound to the address and does not listen, so that a
 * client that only binds its source port can still connect. At listen() the listening socket of the
 * worker's slot replaces that socket. Both take over the flags, options, duplicates and epoll
 * registrations of the socket they replace. Where that is not possible, the kernel performs the call
 * unchanged, and the app cannot run twice.
 *
 * The rules in this folder's README say which address means which listener. The master
 * opens any other TCP address that the program asks for.
 */
#ifndef BROOD_PROCESS_BINDCALL_H
#define BROOD_PROCESS_BINDCALL_H

#include <stdint.h>

#include "broodd/core/event.h"
#include "helpers/keeper/keeper.h"
#include "lib/bindmatch/match.h"

struct loop;

/* The result of an intercepted call. */
struct bindcall_answer {
	struct keeper_word word; /* for the keeper */
	int fd; /* takes the place of the program's descriptor; -1 = none */
	bool is_ours; /* fd was opened for this answer; the caller closes it after sending */
	struct bind_address bound; /* the master gave the program this address; port 0 = none */
	bool
	    is_bind; /* the call is a bind() to a fixed port, or of a UNIX stream socket to a path */
	bool needs_new_worker; /* an earlier call has got the wrong listener */
	const char *address; /* the program listens, but has no lease: for EVENT_LISTENS */
};

/* Answers one question of the keeper. */
void bindcall_decide(
    struct loop *l, const struct keeper_word *question, struct bindcall_answer *ret);
/* Tells the core what has come of the call. Call this after the answer was sent. */
void bindcall_finish(struct loop *l, const struct bindcall_answer *answer);

#endif
