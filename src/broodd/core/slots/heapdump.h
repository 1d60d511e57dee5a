/*
 * heapdump: keeps a worker that was drained for a heap snapshot alive until that is done.
 */
#ifndef BROOD_CORE_HEAPDUMP_H
#define BROOD_CORE_HEAPDUMP_H

struct worker;

#define HEAPDUMP_REASON "drained for a heap snapshot"

/* Returns true if w is due for replacement only because of a snapshot. */
bool heapdump_is_cause(const struct worker *w);
/* Call this before the stop signal. Returns true if that has to wait, and then sets the next deadline.
 * With blocks_slot, the slot's next worker needs this one gone, so it never waits. */
bool heapdump_holds_signal(struct worker *w, bool blocks_slot);

#endif
