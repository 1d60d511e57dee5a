/*
 * heapdump: takes a worker out of service for a heap snapshot, and keeps it alive until that is done.
 */
#ifndef BROOD_CORE_HEAPDUMP_H
#define BROOD_CORE_HEAPDUMP_H

#include <stdbool.h>

struct event;
struct worker;

/* Returns true if w is its slot's worker, and can keep running while a replacement starts. */
bool heapdump_can_replace(const struct worker *w);
/* EVENT_ATTACHED: begins or ends the wait for a snapshot. */
void heapdump_on_attached(struct worker *w, const struct event *ev);
/* Returns true if w is due for replacement only because of a snapshot. */
bool heapdump_is_cause(const struct worker *w);
/* Call this before the stop signal. Returns true if that has to wait, and then sets the next deadline. */
bool heapdump_holds_signal(struct worker *w);

#endif
