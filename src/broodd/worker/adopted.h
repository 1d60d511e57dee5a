/*
 * adopted: the process of a worker passes from one master to another with its pipes, its sockets and what
 * the master knows of it.
 */
#ifndef BROOD_PROCESS_ADOPTED_H
#define BROOD_PROCESS_ADOPTED_H

#include <jansson.h>

#include "broodd/core/event.h"

struct launch;
struct loop;
struct proc;

/* Returns true if nothing is under way that adopted_save() would lose. */
bool adopted_is_settled(const struct proc *p);
json_t *adopted_save(const struct proc *p);
/* Makes the process of a worker that was started from `la`. The listeners of la are open. is_child: the process is
 * one of this master, unless o says otherwise. Returns 0 or a negative errno. */
int adopted_load(
    struct loop *l, worker_id worker, pid_t pid, struct launch *la, bool is_child, const json_t *o);

#endif
