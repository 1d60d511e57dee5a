/*
 * offer: keeps the offered socket and its PORT from moving a well-known server that a script has
 * started. The command does not show such a server, so the master inspects the process. It also finds out
 * whether a worker ignores an offered socket that is not steered.
 */
#ifndef BROOD_WORKER_OFFER_H
#define BROOD_WORKER_OFFER_H

#include <sys/socket.h>
#include <sys/types.h>

#include "broodd/core/event.h"

struct launch;
struct loop;
struct worker;

/* Call this before the core learns that the worker listens, accepts or is ready. If its process has
 * become a server with an address of its own, asks the core to start it again without the offer. */
void offer_review(struct loop *l, worker_id worker);

/* Process pid is about to bind *address. If that is all interfaces only because brood has set PORT,
 * replaces it with the offered address. */
void offer_narrow(const struct launch *la, pid_t pid, struct sockaddr_storage *address);

/* Returns true if none of the worker's processes waits on such a socket or holds a connection from it, and a
 * connection is still in its queue. The first call makes that connection. */
bool offer_is_ignored(struct loop *l, const struct worker *w);

/* Returns true if the worker's main process does nothing but wait for clients at a socket that it has bound itself.
 * It has then finished starting, without the offered socket. */
bool offer_is_passed_over(struct loop *l, const struct worker *w);

#endif
