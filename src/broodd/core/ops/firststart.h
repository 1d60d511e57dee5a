/*
 * firststart: the master's first start, which lasts until the operations of its first configuration have ended.
 * This module alone reads and writes struct first_start. It answers two questions: is anyone waiting for the
 * outcome, and does the master exit after a failure? core.h has the functions that the master calls.
 */
#ifndef BROOD_CORE_FIRSTSTART_H
#define BROOD_CORE_FIRSTSTART_H

struct app;
struct core;
struct op;
struct request;

/* Makes r the request of the first start, if the core has no apps yet. Returns true if it did. */
bool firststart_begin(struct core *c, struct request *r);
/* Returns true if r is that request. */
bool firststart_owns(const struct core *c, const struct request *r);
bool firststart_is_over(const struct core *c);

/* Returns true if the apps that are added now come from a boot, and so count as having served. */
bool firststart_is_booting(const struct core *c);
/* Returns true while the first start is under way and someone is waiting for its outcome. */
bool firststart_is_awaited(const struct core *c);
/* Returns true if the master runs in a terminal or a container, or under a service manager. */
bool firststart_is_in_foreground(const struct core *c);
/* Returns true if op belongs only to a first start that nobody is waiting for. It then keeps
 * waiting for slots that fail. */
bool firststart_is_patient(const struct app *a, const struct op *op);

/* A slot keeps trying although it has met a reason to give up (giveup.h). */
void firststart_on_waived(struct core *c);
/* op has failed, and is about to settle its requests. */
void firststart_on_failed_op(struct core *c, const struct op *op);
/* The request has been settled. Decides whether the master exits. */
void firststart_end(struct core *c, bool has_failed);

#endif
