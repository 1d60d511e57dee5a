/*
 * oprequest: operators' requests, which get their reply when their operations have ended.
 */
#ifndef BROOD_CORE_OPREQUEST_H
#define BROOD_CORE_OPREQUEST_H

#include <stddef.h>

#include "broodd/core/action.h"

struct core;
struct request;

/* Returns a request that is not waiting for anything yet, or NULL if out of memory. */
struct request *request_new(request_id id);
/* Adds r to a list of waiting requests, and counts one more thing that it is waiting for.
 * Returns 0 or -ENOMEM. */
int request_add(struct request ***list, size_t *len, struct request *r);
/* Finishes one of the things that r is waiting for. After the last one, this replies and frees r.
 * If any of them failed, the reply has the first failure's text. */
void request_settle(struct core *c, struct request *r, bool failed, const char *text);
/* Settles all requests in the list, and empties it. */
void request_settle_all(
    struct core *c, struct request ***list, size_t *len, bool failed, const char *text);
/* Empties the list without replying, because its owner is being freed. */
void request_forget_all(struct request ***list, size_t *len);
/* Sends the replies that were postponed for lack of memory. */
void request_answer_late(struct core *c);
/* Replies to a request that needs no operation. If id is 0, this does nothing. */
void request_reply_now(struct core *c, request_id id, enum reply_code code, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

#endif
