/*
 * forkserver: a small process that forks for the master.
 *
 * A fork copies the master's page tables and its table of descriptors, the child closes each descriptor again,
 * and the master pays for the pages that it changes afterwards. With 1,000 workers that is several times as much
 * work as the fork of a process that has nothing. So the master sends what spawn_process() takes to a fork server, which
 * forks the child as a child of the master: the master waits for it, signals it and hears of its end as always.
 *
 * A message is a SOCK_SEQPACKET packet. The fork server is the same program as the master, so both have the same structures.
 */
#ifndef BROOD_SYS_FORKSERVER_H
#define BROOD_SYS_FORKSERVER_H

#include "lib/spawn/spawn.h"

#define FORKSERVER_SOCKET 0 /* its descriptor for messages */

/* Does what spawn_process() does, by the fork server at the other end of socket, and returns as that does.
 * -E2BIG: the specification is too large for a message, and nothing was sent. -EPIPE, -ETIMEDOUT and others: no fork server
 * answers. The caller closes the socket then, and a fork server that was only late kills the child that it has started. */
int forkserver_spawn(int socket, const struct spawn_spec *spec, struct spawn_result *ret);

/* Runs the fork server, which has FORKSERVER_SOCKET open. hand_over: what a specification means that has one; its address in
 * the master says nothing here. Returns the exit code when the master has closed the socket. */
int forkserver_main(spawn_hand_over_fn hand_over);

#endif
