/*
 * stacks: finds out where a worker is, by running brood-stack: on request, once for each stall that is
 * logged, and before the watchdog aborts it. The stack of the latest stall is kept in the worker's report.
 */
#ifndef BROOD_WORKER_STACKS_H
#define BROOD_WORKER_STACKS_H

#include <jansson.h>

#include "broodd/core/event.h"

struct action;
struct loop;
struct obituary;
struct proc;
struct stack_capture;

/* Called once, and never from within stacks_take(). processes is the member of that name in the result of
 * "stack", borrowed. It is NULL if the capture has failed, and error then says why. socket is borrowed
 * too, and is -1 unless stacks_connect() has got one. */
typedef void (*stacks_fn)(void *arg, json_t *processes, int socket, const char *error);

/* Starts taking the stack of a worker. The capture is freed after fn returns. Returns NULL with errno on failure. */
struct stack_capture *stacks_take(struct proc *p, stacks_fn fn, void *arg);
/* The same, but asks one process of the worker for a socket to its recorder. With process 0, brood-stack picks it.
 * fn gets an array with only that process, as in the result of "record". */
struct stack_capture *stacks_connect(
    struct proc *p, pid_t process, bool may_snapshot, stacks_fn fn, void *arg);
/* Makes sure that fn is not called. */
void stacks_cancel(struct stack_capture *c);

/* Passes an answer of the worker (lib/util/loopwatch.h) on to the brood-stack that has asked for it. socket
 * came with the answer and is borrowed, or is -1. */
void stacks_on_answer(const struct proc *p, const char *text, int socket);

/* Call this for each ACTION_NOTE. */
void stacks_on_note(struct loop *l, const struct action *a);
/* Call this for each ACTION_SIGNAL. Returns true if it is the watchdog's, and this module will send it once it
 * has the stack: within a second, and within half of abort_timeout. */
bool stacks_delay_abort(struct loop *l, const struct action *a);
/* If the worker was killed while it was stuck, puts the stuck thread into the reason and the last words. */
void stacks_explain_exit(struct loop *l, worker_id worker, struct obituary *o);

/* Frees what p has of this module. Captures that are under way fail. */
void stacks_forget(struct proc *p);

#endif
