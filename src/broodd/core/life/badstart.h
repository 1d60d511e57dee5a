/*
 * badstart: evidence that a starting worker has failed although its process keeps running, so that nobody
 * has to wait for ready_timeout. A user who sets ready_timeout or ready_assumed gets the whole wait.
 */
#ifndef BROOD_CORE_BADSTART_H
#define BROOD_CORE_BADSTART_H

struct event;
struct worker;

/* An attempt of the readiness check has failed with this HTTP status, or 0 if there was no response.
 * This may fail the worker. */
void badstart_on_attempt(struct worker *w, int status);
/* Returns true if those attempts have been getting status 500 for long enough to give up. */
bool badstart_keeps_erring(const struct worker *w);
/* Begins to sample the children of a starting worker, by its timer `life`. */
void badstart_watch(struct worker *w);
void badstart_on_timer(struct worker *w);
/* EVENT_SAMPLED: counts the children that a prefork server has replaced, which may fail the worker. If children
 * have come and gone between two samples, the next samples come sooner. */
void badstart_on_sampled(struct worker *w, const struct event *ev);

#endif
