/*
 * ready: receives the news that a worker is ready, if it does not come through the channel. The
 * worker may send datagrams to its own NOTIFY_SOCKET, where it can also send STOPPING=1 and STATUS=
 * and ask for more time, or write a newline to descriptor N (`ready = fd:N`).
 */
#ifndef BROOD_PROCESS_READY_H
#define BROOD_PROCESS_READY_H

#include <jansson.h>

struct proc;
struct readiness;

/* Takes over both descriptors (-1 = none), also on failure. Returns NULL if memory is short. */
struct readiness *readiness_open(struct proc *p, int notify_fd, int ready_fd);
/* Returns the socket that readiness_open() got, or -1. r may be NULL. */
int readiness_notify_fd(const struct readiness *r);
/* Takes over a new socket at the path of NOTIFY_SOCKET, whose file was removed, and reads it as well. */
void readiness_restore(struct readiness *r, int fd);
/* For another master: adds to o what readiness_load() needs to go on with the same descriptors. */
void readiness_save(const struct readiness *r, json_t *o);
struct readiness *readiness_load(struct proc *p, const json_t *o);
/* Call this when the worker is dead: processes its last messages. */
void readiness_drain(struct readiness *r);
void readiness_close(struct readiness *r);	/* NULL is fine; frees itself */

#endif
