/*
 * sleep: the key `idle_stop`. An app without clients stops its workers while the master keeps its
 * sockets open, and the next connection starts them again.
 *
 * An app is asleep if any of its slots is SLOT_SLEEPING. All others are then resting, because they
 * are drained or no longer wanted.
 */
#ifndef BROOD_CORE_SLEEP_H
#define BROOD_CORE_SLEEP_H

#include <stddef.h>

struct app;
struct event;
struct op;
struct queue_sample;

/* Starts or stops sampling the app's activity. Call this after each event. */
void sleep_advance(struct app *a);
/* TIMER_SLEEP: asks for the next sample. */
void sleep_on_timer(struct app *a);
/* EVENT_ACTIVITY: puts the app to sleep if it has been idle for idle_stop. */
void sleep_on_activity(struct app *a, const struct event *ev);
/* EVENT_QUEUES: wakes the app if a connection is waiting. */
void sleep_on_queues(struct app *a, const struct queue_sample *items, size_t len);
/* Wakes the app if op, which is about to begin, needs its workers. Returns true if op has to wait
 * for them. */
bool sleep_wake_for(struct app *a, const struct op *op);

#endif
