/*
 * wrapped: drains Node programs that run behind a wrapper, such as `npm start`, env or a shell
 * script.
 *
 * Such a program has no channel to the master, so the preload script (broodd/compat/preload.cjs) listens
 * for SIGURG instead, which processes ignore by default. On that signal it winds down its
 * keep-alive connections. When it is done it removes the handler, which shows in /proc.
 */
#ifndef BROOD_BALANCE_WRAPPED_H
#define BROOD_BALANCE_WRAPPED_H

#include <stddef.h>
#include <sys/types.h>

#define WRAPPED_MAX 64 /* processes of a worker; any others only get the stop signal */

/* The Node processes of one worker that are still draining. All zero is empty. */
struct wrapped {
	pid_t pids[WRAPPED_MAX];
	size_t len;
};

/* Asks the Node processes among pid and its descendants to drain, and records them in *ret. Asking
 * again does no harm. */
void wrapped_drain(struct wrapped *ret, pid_t pid);
/* Returns true if all recorded processes have finished draining or have exited. */
bool wrapped_is_drained(struct wrapped *x);
/* If process pid has the addon, makes it stop accepting from the socket that is its descriptor `number`, and
 * returns true. */
bool wrapped_stop_accepting(pid_t pid, int number);

#endif
