/*
 * oomwatch: learns at once that the kernel has killed a process of a worker for want of memory. One inotify instance
 * watches the control groups of the workers. EVENT_OOM_KILLS follows.
 */
#ifndef BROOD_PROCESS_OOMWATCH_H
#define BROOD_PROCESS_OOMWATCH_H

struct loop;
struct proc;

/* Watches the group of p, which exists. Without it, the death of the worker itself is explained all the same. */
void oomwatch_add(struct proc *p);
void oomwatch_remove(struct proc *p);
void oomwatch_done(struct loop *l);

#endif
