/*
 * scaling: lets the number of workers follow the load.
 */
#ifndef BROOD_CORE_SCALING_H
#define BROOD_CORE_SCALING_H

#include <stddef.h>
#include <stdint.h>

struct app;
struct queue_sample;

/* EVENT_QUEUES: counts at how many workers connections wait. */
void scaling_on_queues(struct app *a, const struct queue_sample *items, size_t len);
/* EVENT_LOAD: the workers have used so much processor time since the last one. */
void scaling_on_load(struct app *a, uint64_t busy_us);
/* The time has come to ask for the load (ACTION_LOAD). */
void scaling_on_timer(struct app *a);
/* Arms the timer for the next look if the load decides about the number of workers. */
void scaling_advance(struct app *a);

#endif
