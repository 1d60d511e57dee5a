/*
 * badstart: evidence that a starting worker has failed although its process keeps running, so that nobody
 * has to wait for ready_timeout. A user who sets ready_timeout or ready_assumed gets the whole wait.
 */
#ifndef BROOD_CORE_BADSTART_H
#define BROOD_CORE_BADSTART_H

#include <sys/types.h>

struct worker;

/* An attempt of the readiness check has failed with this HTTP status, or 0 if there was no response.
 * This may fail the worker. */
void badstart_on_attempt(struct worker *w, int status);
/* Begins to sample the children of a starting worker, by its timer `life`. */
void badstart_watch(struct worker *w);
void badstart_on_timer(struct worker *w);
/* EVENT_SAMPLED has named the oldest child of a prefork server, or 0. This may fail the worker. */
void badstart_on_child(struct worker *w, pid_t child);

#endif
