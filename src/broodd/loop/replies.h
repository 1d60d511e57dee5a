/*
 * replies: maps requests to the functions that wait for their outcome. The core answers each
 * request once, with ACTION_REPLY.
 */
#ifndef BROOD_LOOP_REPLIES_H
#define BROOD_LOOP_REPLIES_H

#include "broodd/core/action.h"
#include "broodd/core/event.h"

struct loop;

typedef void (*reply_fn)(struct loop *l, void *arg, const struct action *reply);

/* Creates a request whose reply goes to fn with arg. Returns its id, or 0 if memory is short; the
 * core answers no request 0. */
request_id replies_expect(struct loop *l, reply_fn fn, void *arg);
/* Removes the function of a request, whose operation goes on. request may be 0. */
void replies_forget(struct loop *l, request_id request);
/* Performs ACTION_REPLY: calls the function of the request, if there is one, and removes it. */
void replies_deliver(struct loop *l, const struct action *reply);
/* Frees the table without calling any function. */
void replies_done(struct loop *l);

#endif
