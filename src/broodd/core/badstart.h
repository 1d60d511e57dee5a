/*
 * badstart: evidence that a starting worker has failed although its process lives on, so that nobody
 * has to wait for ready_timeout. A user who sets ready_timeout or ready_assumed gets the whole wait.
 */
#ifndef BROOD_CORE_BADSTART_H
#define BROOD_CORE_BADSTART_H

struct worker;

/* An attempt of the readiness check has failed with this HTTP status, or 0 if there was no response.
 * This may fail the worker. */
void badstart_on_attempt(struct worker *w, int status);

#endif
