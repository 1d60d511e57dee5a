/*
 * strays: processes that workers started and that outlive them. As the reaper of its descendants the
 * master gets them as children when their parent ends.
 *
 * A shell that waits for a program dies of the stop signal and leaves the program behind. So
 * processes that an ended worker leaves behind are stopped like a worker: they get the signals of
 * ACTION_SIGNAL, and EVENT_GONE tells the core when none is left. Only the uppermost processes get
 * the stop signal. When one of them ends, its children become strays and get the signal then.
 * With `stop_detached = no`, a process outside the worker's session is no stray.
 */
#ifndef BROOD_PROCESS_STRAYS_H
#define BROOD_PROCESS_STRAYS_H

#include <stdbool.h>

struct loop;
struct proc;

/* Returns true if the master can find strays. Without /proc, or if the master can't become the
 * reaper of orphans, the functions below find none. */
bool strays_init(void);
/* Searches for processes that ended workers left behind. dead: the workers whose process was reaped
 * since the last call. The search reads /proc only for children that the master did not start. */
void strays_look(struct loop *l, struct proc *const *dead, unsigned dead_len);
/* Returns how many processes an ended worker left behind, as the last search found them, without
 * their own children. *ret_any_lives is true if one of them has not ended meanwhile. */
unsigned strays_count(const struct proc *p, bool *ret_any_lives);
/* Returns true if p is a run of a scheduled job that has exited and left background tasks running.
 * As under cron, they may finish. strays_count() does not include them. */
bool strays_has_tasks(const struct proc *p);
/* Signals the background tasks of jobs that have been stopped or removed. */
void strays_stop_tasks(struct loop *l);
/* Performs ACTION_SIGNAL for a worker whose process has ended: each process that it left behind
 * gets the signal once, also those that are found later. */
void strays_signal(struct proc *p, int signal);
/* Returns an ended worker that has no process left, or NULL. */
struct proc *strays_find_gone(struct loop *l);
/* Releases what strays.c knows of p; call this before p is freed. */
void strays_forget(struct proc *p);
/* Kills the children that still live at the end of the master, and reaps those that have ended.
 * Returns how many are left; the master calls this until none is. As process 1 it ends only
 * processes that workers started (P14). It spares a child that reads the master's own output. */
unsigned strays_end_children(struct loop *l);

#endif
