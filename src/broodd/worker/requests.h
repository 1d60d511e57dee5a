/*
 * requests: passes a worker's reports of failing and waiting requests to its app's request log.
 */
#ifndef BROOD_WORKER_REQUESTS_H
#define BROOD_WORKER_REQUESTS_H

#include <sys/types.h>

struct msg;
struct proc;

/* m is MSG_REQUEST_FAILED or MSG_REQUEST_WAITING. sender is 0 if it came on the channel. */
void requests_take(const struct proc *p, const struct msg *m, pid_t sender);
/* Call this once the worker has exited and its last messages have been read. */
void requests_end(const struct proc *p);

/* A program behind a wrapper is not the master's child, so its exit has to be polled. */
bool requests_sender_has_exited(pid_t sender);
void requests_forget_sender(const struct proc *p, pid_t sender);

#endif
