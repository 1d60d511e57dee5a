/*
 * program: runs the command of `ready = exec:` or `probe = exec:` once, for one worker: with its environment,
 * as its user and in its directory, but without its sockets and its channel.
 */
#ifndef BROOD_BALANCE_PROGRAM_H
#define BROOD_BALANCE_PROGRAM_H

#include <stdint.h>

#include "broodd/core/event.h"

struct loop;
struct program;

/* ok: the exit status was 0. Otherwise `what` says how the program ended, with the last line that it
 * wrote as the second field (api/reason.h): "exit 69: no nodes replied". */
typedef void (*program_fn)(void *arg, bool ok, const char *what);

/* Starts the command argv for the worker, which must have a process. After timeout_ms the program and its
 * process group are killed. Calls fn once, later. Returns 0 or a negative errno. */
int program_start(struct loop *l, worker_id worker, char *const *argv, uint64_t timeout_ms,
    program_fn fn, void *arg, struct program **ret);
/* Restarts the timeout of a program that is still running. */
void program_set_timeout(struct program *p, uint64_t timeout_ms);
/* Kills the program if it still runs; fn is not called any more. The owner must call this in all cases,
 * also after fn. NULL is allowed. */
void program_close(struct program *p);

#endif
