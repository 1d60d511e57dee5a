/*
 * dispatch: hands out connections one by one (balance = dispatch). The master accepts them itself,
 * and sends each to a worker that asked for one. A worker asks with {"brood":"take"} on its
 * channel, and the master answers with {"brood":"connection","listener":"8080"} and the descriptor.
 * While no worker asks, the master accepts nothing, and connections wait in the kernel's accept
 * queue.
 */
#ifndef BROOD_BALANCE_DISPATCH_H
#define BROOD_BALANCE_DISPATCH_H

#include <jansson.h>
#include <stdbool.h>

#include "broodd/balance/rescue.h"
#include "broodd/core/event.h"

struct loop;
struct proc;
struct balance_worker;

/* A worker as one that asks for connections. */
struct taker {
	bool waits; /* for a connection, ... */
	bool deaf; /* ... but its channel accepts none at the moment, ... */
	bool asleep; /* ... or it does not read its channel */
	struct balance_worker *prev, *next;
};

extern const struct rescue_method dispatch_rescue;

/* The worker asks for one more connection. Returns false, and changes nothing, if it has asked
 * before and got none since, or if its app uses another balance. */
bool dispatch_take(struct loop *l, struct proc *p);
/* The worker does not read its channel, and gets no connections until it does. */
void dispatch_asleep(struct proc *p);
/* The worker reads its channel, so it can get connections again if it was taken for asleep. */
void dispatch_awake(struct loop *l, struct proc *p);
/* The worker drains: it gets no more connections. */
void dispatch_leaves(struct loop *l, worker_id worker);
/* Call this when a worker has changed its state, when an app has changed its listeners, or when an
 * app is gone. The call is cheap. */
void dispatch_settle(struct loop *l);
/* For another master: the workers that wait for a connection, and accepted connections that nobody has taken.
 * They are loaded when the core has its workers. */
json_t *dispatch_save(const struct loop *l);
/* The same for a master that comes when this one is dead: all workers that ask for connections, since nobody will
 * know which of them wait. */
json_t *dispatch_save_takers(struct loop *l);
void dispatch_load(struct loop *l, const json_t *o);

#endif
