/*
 * headroom: keeps a rollout within the machine's memory.
 *
 * When memory runs out, the kernel kills the largest process. That is the database or an old worker,
 * and rarely the new one. So a rollout has memory measured before it starts an extra worker:
 *
 *   it fits                                   it starts
 *   it does not, and some worker will exit    the rollout waits, and measures again
 *   otherwise                                 it starts after a warning, and is expendable: the OOM
 *                                             killer's first choice until it is ready
 *
 * A future worker's size is only an estimate, so this module never fails a rollout or stops a
 * worker. A rollback does not wait for memory, and only warns.
 */
#ifndef BROOD_CORE_HEADROOM_H
#define BROOD_CORE_HEADROOM_H

struct app;
struct event;
struct worker;

/* Returns true if the app's forward rollout may start a worker now. If not, ask again in each step. */
bool headroom_admits(struct app *a);
/* Reserves memory for the worker that was just admitted. w is NULL if none could be created. */
void headroom_charge(struct worker *w);
/* Discards the measurement once the rollout has started all the workers that it can. */
void headroom_expire(struct app *a);
/* Handles EVENT_WEIGHED. Returns false if the app was not waiting for it. */
bool headroom_on_weighed(struct app *a, const struct event *ev);
/* Sets or restores the OOM score of an expendable worker that has just changed state. */
void headroom_on_transition(struct worker *w);
/* Asks a new master for the measurement that the old one had not finished. */
void headroom_resume(struct app *a);

#endif
