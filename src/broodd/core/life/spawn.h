/*
 * spawn: how a worker gets its process. A worker is idle until then. If the system has none to give, the worker
 * waits and asks again (shortage.c).
 */
#ifndef BROOD_CORE_SPAWN_H
#define BROOD_CORE_SPAWN_H

#include <sys/types.h>

struct event;
struct worker;

/* Asks the master for a process. The answer is EVENT_SPAWNED or EVENT_SPAWN_FAILED. */
void spawn_request(struct worker *w);
/* The time has come to ask once more, after a shortage. Frees w if the slot goes on without it. */
void spawn_on_timer(struct worker *w);

/* EVENT_SPAWNED */
void spawn_on_done(struct worker *w, pid_t pid);
/* EVENT_SPAWN_FAILED. Frees w if there is no point in asking again. */
void spawn_on_failed(struct worker *w, const struct event *ev);
/* EVENT_EXEC_FAILED: the process could not become the program. It ends with the next event. */
void spawn_on_exec_failed(struct worker *w, const struct event *ev);

#endif
