/*
 * foreign: workers that are no children of this master, because another one started them and was killed. A
 * pidfd reports their end. Their exit status goes to the process that reaps them, and the kernel tells it to
 * others only for a while, or not at all.
 */
#ifndef BROOD_PROCESS_FOREIGN_H
#define BROOD_PROCESS_FOREIGN_H

#include <jansson.h>

struct foreign;
struct loop;
struct proc;

/* Opens the pidfd of a worker, by which another master recognises the process. Does nothing if it is open, or if
 * the process has ended. */
void foreign_prepare(struct proc *p);
/* Lets a gated process (spawn_spec.is_gated) execute its program. Call this once the next master would know about it. */
void foreign_open_gate(struct proc *p);
/* The same for all workers. */
void foreign_open_gates(struct loop *l);
/* Adds what another master needs. It calls foreign_load(), which watches the process if it is no child
 * (is_child). Returns 0 or a negative errno. */
void foreign_save(const struct proc *p, json_t *o);
int foreign_load(struct proc *p, const json_t *o, bool is_child);
/* Sends a signal to the process, or to its group. The function does nothing if the process has ended. */
void foreign_signal(const struct proc *p, int signal, bool to_group);
void foreign_close(struct proc *p);

#endif
