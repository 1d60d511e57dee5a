/*
 * acceptqueue: looks at the accept queues of an app. A queue that does not get shorter shows a stalled worker. Connections
 * that wait where nobody reads are given to others.
 */
#ifndef BROOD_CORE_ACCEPTQUEUE_H
#define BROOD_CORE_ACCEPTQUEUE_H

#include <stddef.h>

struct app;
struct queue_sample;

/* EVENT_QUEUES */
void queues_look(struct app *a, const struct queue_sample *items, size_t len);

#endif
