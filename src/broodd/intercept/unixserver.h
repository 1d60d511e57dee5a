/*
 * unixserver: programs that bind a UNIX socket to a path themselves.
 *
 * Workers share one listening socket, as they do for TCP. Its file is the difficulty: programs
 * remove it before they bind and again when they exit, and a socket cannot be bound twice. So the
 * master keeps a second hard link to the file, from which it restores the path at once. Workers that
 * start later also load brood-bind.so, which keeps them from removing the file at all.
 */
#ifndef BROOD_PROCESS_UNIXSERVER_H
#define BROOD_PROCESS_UNIXSERVER_H

#include <stdbool.h>
#include <sys/types.h>

#include "lib/bindmatch/match.h"

struct launch;
struct listener;
struct loop;
struct spawn_spec;
struct worker;

/* Turns the address of a bind() by process pid into an absolute path, in ret->path. Returns false
 * if it is no path, or if the process has another view of the file system than the master. */
bool unixserver_resolve(
    pid_t pid, const struct sockaddr *address, socklen_t len, struct bind_address *ret);
/* For bind(): returns the listener that the app has at path, with its file in place, or NULL if the
 * kernel should perform the call. */
struct listener *unixserver_join(
    struct loop *l, const struct worker *w, pid_t pid, const char *path);
/* For listen() on a socket that the kernel has bound to path: returns the listener that replaces it,
 * with the mode and owner of its file, or NULL if this is not where the app serves. */
struct listener *unixserver_open(
    struct loop *l, const struct worker *w, pid_t pid, const char *path);
/* Adds brood-bind.so to the environment of a new worker of la, if its app has such a listener. The
 * variables live until the next call. */
void unixserver_prepare(struct loop *l, const struct launch *la, struct spawn_spec *spec);
void unixserver_done(struct loop *l);

#endif
