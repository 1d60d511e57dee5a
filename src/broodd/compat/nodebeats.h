/*
 * nodebeats: receives the metrics of an unmodified Node worker, which metrics.cjs writes to a FIFO
 * next to the worker's NOTIFY_SOCKET.
 *
 * A FIFO also reaches a program behind a wrapper such as npm, which has no channel, and it stays
 * open after Node has disconnected from its cluster. Each line is a beat or a report about a request
 * (brood-protocol(7)), with the pid of its sender. The beats of all processes add up to the worker's report.
 */
#ifndef BROOD_COMPAT_NODEBEATS_H
#define BROOD_COMPAT_NODEBEATS_H

#include <jansson.h>
#include <sys/types.h>

struct nodebeats;
struct proc;

/* Creates the FIFO of p for that user (-1: the master's), and sets p->nodebeats. If that fails, or p
 * has no NOTIFY_SOCKET, the worker runs without metrics. */
void nodebeats_open(struct proc *p, uid_t uid, gid_t gid);
/* Returns the path of the FIFO, or NULL if b is NULL. */
const char *nodebeats_path(const struct nodebeats *b);
/* Reads the last beats of a worker that has exited. b may be NULL. */
void nodebeats_drain(struct nodebeats *b);
/* The program has sent a beat of its own. From now on, those of the preload script are ignored. */
void nodebeats_override(struct proc *p);
/* Closes and removes the FIFO of p, if it has one, and clears p->nodebeats. */
void nodebeats_close(struct proc *p);

/* For the next master: adds to o what nodebeats_load() needs. b may be NULL. */
void nodebeats_save(const struct nodebeats *b, json_t *o);
void nodebeats_load(struct proc *p, const json_t *o);

#endif
