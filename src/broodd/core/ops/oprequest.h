/*
 * oprequest: the requests of operators, which wait until operations are over.
 */
#ifndef BROOD_CORE_OPREQUEST_H
#define BROOD_CORE_OPREQUEST_H

#include <stdbool.h>
#include <stddef.h>

#include "broodd/core/action.h"

struct core;
struct request;

/* Returns a request that waits for nothing yet; NULL if out of memory. */
struct request *request_new(request_id id);
/* Lets r wait for one thing more, and adds it to the list of those who wait for that. Returns 0 or -ENOMEM. */
int request_add(struct request ***list, size_t *len, struct request *r);
/* One thing is over for which r has waited. After the last one r is answered, with the text of the first failure, and
 * freed. */
void request_settle(struct core *c, struct request *r, bool failed, const char *text);
/* Does this for all requests of the list, and empties it. */
void request_settle_all(
    struct core *c, struct request ***list, size_t *len, bool failed, const char *text);
/* Empties the list without an answer to anybody: its owner is freed. */
void request_forget_all(struct request ***list, size_t *len);
/* Answers the requests for which there was no memory when they were settled. */
void request_answer_late(struct core *c);
/* Answers a request for which nothing has to be done later. id may be 0: nobody waits. */
void request_reply_now(struct core *c, request_id id, enum reply_code code, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

#endif
