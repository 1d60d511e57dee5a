/*
 * scaling: adjusts the number of workers to the load.
 */
#ifndef BROOD_CORE_SCALING_H
#define BROOD_CORE_SCALING_H

#include <stddef.h>
#include <stdint.h>

struct app;
struct queue_sample;

/* EVENT_QUEUES: records whether the app has at least one waiting connection per worker. */
void scaling_on_queues(struct app *a, const struct queue_sample *items, size_t len);
/* EVENT_LOAD: the workers have used busy_us of CPU time since the last such event. */
void scaling_on_load(struct app *a, uint64_t busy_us);
/* Asks the master for the load (ACTION_LOAD). */
void scaling_on_timer(struct app *a);
/* Arms the timer for the next sample, if the app has autoscaling. */
void scaling_advance(struct app *a);

#endif
