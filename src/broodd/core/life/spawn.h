/*
 * spawn: asks the master to fork a worker, which is idle until then. If fork() fails for lack of
 * resources, the worker waits and tries again (shortage.c).
 *
 * Workers that create the same UNIX socket at the same time can leave it with the wrong mode: uvicorn keeps the mode
 * of a file that it finds, even if another worker has yet to call chmod(). So if no worker serves, the first one
 * gets a head start. That is limited to CORE_HEAD_START_MS, because workers may wait for each other while they load.
 */
#ifndef BROOD_CORE_SPAWN_H
#define BROOD_CORE_SPAWN_H

#include <sys/types.h>

struct app;
struct event;
struct generation;
struct worker;

/* Calls spawn_request() for a new worker, at once or after the first worker's head start. */
void spawn_begin(struct worker *w);
/* Ends that head start. Call this when a worker of the app has become ready. */
void spawn_end_head_start(struct app *a);
/* Asks the master for a process, unless the release command has to run first. The answer is EVENT_SPAWNED
 * or EVENT_SPAWN_FAILED. */
void spawn_request(struct worker *w);
/* Asks for the process after a head start or a shortage. Frees w if the slot no longer needs it. */
void spawn_on_timer(struct worker *w);
/* Lets the workers that have waited for the release command ask for their processes. */
void spawn_wake_idle(struct app *a);
/* Fails the starts of g's workers that have waited for the release command, and frees those workers. */
void spawn_fail_idle(struct app *a, const struct generation *g, const char *reason);

/* EVENT_SPAWNED */
void spawn_on_done(struct worker *w, pid_t pid);
/* EVENT_SPAWN_FAILED. Frees w unless the spawn will be retried. */
void spawn_on_failed(struct worker *w, const struct event *ev);
/* EVENT_EXEC_FAILED: the child could not execute the program. EVENT_EXITED follows. */
void spawn_on_exec_failed(struct worker *w, const struct event *ev);

#endif
