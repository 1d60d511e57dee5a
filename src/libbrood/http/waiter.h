/*
 * waiter: what a handler waits for on its connection: room to write, or more of a body. In a task it
 * waits in the call itself; elsewhere the call returns -EAGAIN, and a function is called later.
 */
#ifndef BROOD_HTTP_WAITER_H
#define BROOD_HTTP_WAITER_H

#include "brood.h"

struct waiter {
	brood_request_fn *fn; /* may be NULL; set by the handler, also in a task */
	void *arg;
	struct waiting *tasks; /* that wait, or were woken and have not run since */
	bool is_due; /* fn is to be called */
};

/* Returns 0 after waiter_tell(); -EAGAIN when fn will be called; or why the task may not wait. Only
 * tasks of loop, which is the server's, can wait. */
int waiter_wait(struct waiter *w, const struct brood_loop *loop);
/* Lets the handler try again: there is room or more of the body, or there will never be. fn may answer r, so r and w may be gone
 * afterwards. */
void waiter_tell(struct waiter *w, struct brood_request *r);
/* The request is answered: tasks that still wait get -EBADF, and fn is not called any more. */
void waiter_end(struct waiter *w);

#endif
