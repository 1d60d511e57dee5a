/*
 * einhorn: the two ways in which a worker that was written for Einhorn reports that it is ready
 * (compat = einhorn). One is a socket at EINHORN_SOCK_PATH. Each worker has its own, so that the
 * master knows the worker by the socket and not by what the command says. The other is the channel,
 * which is the worker's EINHORN_SOCK_FD.
 */
#ifndef BROOD_PROCESS_EINHORN_H
#define BROOD_PROCESS_EINHORN_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct proc;
struct einhorn;

/* Listens at path for the worker of p, which runs as uid:gid (-1 = like the master). path must be
 * malloc'ed, and is taken over in any case. Returns 0 or a negative errno. */
int einhorn_open(struct proc *p, char *path, uid_t uid, gid_t gid, struct einhorn **ret);
/* For another master: adds to o what einhorn_load() needs to go on with the same socket. */
void einhorn_save(const struct einhorn *e, json_t *o);
int einhorn_load(struct proc *p, const json_t *o, struct einhorn **ret);
const char *einhorn_path(const struct einhorn *e); /* NULL if e is NULL */
/* Processes commands that a dead worker has sent. */
void einhorn_drain(struct einhorn *e);
void einhorn_close(struct einhorn *e); /* NULL is fine */

/* Processes a line that the worker sent. Returns false if the line is no command of Einhorn, or if
 * the app has no compat = einhorn. */
bool einhorn_take(struct proc *p, const char *line, size_t len);

#endif
