/*
 * orphans: processes of workers that no master looks after, because the master that had started them was killed.
 * With `orphans = leave`, the kernel sends each worker its stop signal then, but not to a program that a shell
 * started for the worker: that program would hold its port for ever.
 *
 * They are stopped like workers: the uppermost process gets the stop signal, and KILL after the stop timeout.
 */
#ifndef BROOD_PROCESS_ORPHANS_H
#define BROOD_PROCESS_ORPHANS_H

struct loop;

/* Stops the orphans of this instance before its first start, when no listener is open. The function runs the loop
 * until no orphan is left, or until the master is told to end. It cleans the run directory last: if this master
 * is killed, too, the next one still sees that there may be orphans. */
void orphans_end(struct loop *l);
/* Stops, while the master goes on, all processes of this instance that belong to no living worker and are no
 * descendants of this master. */
void orphans_stop(struct loop *l);
/* Ends that search. */
void orphans_done(struct loop *l);

#endif
