/*
 * sharing: the mode of a socket from which several programs accept (sockets = pairs).
 *
 * The kernel wakes all event loops that wait for a socket. The first one takes the connection. If the socket
 * is in blocking mode, accept() keeps the others until the next connection comes, and meanwhile they serve
 * nobody. So the master makes the socket non-blocking when a worker that shares it has an event loop. A
 * program that only calls accept() needs the blocking mode, and keeps it.
 *
 * A program may be ready before it waits for connections, so the master looks a few times.
 */
#ifndef BROOD_BALANCE_SHARING_H
#define BROOD_BALANCE_SHARING_H

#include "broodd/balance/rescue.h"

extern const struct rescue_method sharing_rescue;

#endif
