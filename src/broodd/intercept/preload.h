/*
 * preload: what an intercepted worker needs beyond trapped bind() and listen() calls.
 *
 * Without pidfd_getfd(), as in a container, the master cannot read a program's socket. Then
 * brood-bind.so carries its options and epoll registrations over. Programs that cannot load the module
 * keep the options in trap_options[].
 *
 * A worker must not delete the file of a shared UNIX socket. The module ignores such calls if the path
 * is known when the worker starts. Otherwise, or if it cannot be loaded, unlink() is trapped.
 *
 * Nor may it call shutdown() on such a socket. Only the module prevents that, because a trap would
 * also catch the calls for connections.
 */
#ifndef BROOD_INTERCEPT_PRELOAD_H
#define BROOD_INTERCEPT_PRELOAD_H

#include "lib/util/str.h"

struct loop;
struct spawn_spec;
struct worker;

/* The environment of the worker that was prepared last. All zero is empty. */
struct preload {
	struct str paths, modules;
	char **envp;
};

/* Sets spec->traps for the new worker w, and adds the module to spec->envp if it is needed. That
 * points into p until the next call. Without memory, the worker does without the module. */
void preload_prepare(
    struct preload *p, struct loop *l, const struct worker *w, struct spawn_spec *spec);
void preload_done(struct preload *p);

#endif
