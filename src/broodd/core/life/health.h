/*
 * health: the periodic health checks of the key `probe`. They run whether or not the worker is
 * stalled, and load neither cancels nor fails one: time in a moving queue does not count, and a check
 * that was moved to another worker is repeated.
 *
 * On a shared socket, each worker's timer still sends a check, but it counts for the worker that accepts it.
 * judge_failure() in health.c decides which failures count.
 */
#ifndef BROOD_CORE_HEALTH_H
#define BROOD_CORE_HEALTH_H

#include <stdint.h>

struct event;
struct queue_sample;
struct slot;
struct worker;

/* Makes a new master repeat the check that was in progress. */
void health_resume(struct worker *w);
/* Returns when the check that is under way times out. Progress postpones that. */
uint64_t health_deadline_us(const struct worker *w);
/* Returns true if the worker's queue must not be moved yet, because it may hold a check. */
bool health_holds_queue(const struct worker *w);
/* Returns true if the slot is serving, but its checks keep failing. This is only for display. */
bool health_is_failing(const struct slot *s);

/* The worker's timer `probe` is due. */
void health_on_due(struct worker *w);
/* A sample of the worker's queue. */
void health_on_sample(struct worker *w, const struct queue_sample *q);
/* EVENT_PROBED with PROBE_HEALTH. */
void health_on_result(struct worker *w, const struct event *ev);

#endif
