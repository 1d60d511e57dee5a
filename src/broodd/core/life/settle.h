/*
 * settle: decides when a worker that gives no sign of readiness has been idle for long enough.
 *
 * A program that may still open a port must be idle for a long time (testplan_quiet_ms()). The
 * exception is one that is idle and connected to another server, like a queue worker that is waiting
 * for jobs. That could also be a server in the middle of a query, so such a worker "lingers": it is
 * ready, but keeps the offered socket and is tested there until the long time has passed too.
 *
 * Without steering, the samples show whether an idle worker ignores the offered socket. It then counts as a
 * job, but may be a server that is waiting for something. So it lingers until ready_timeout, and keeps the
 * offer even after that.
 */
#ifndef BROOD_CORE_SETTLE_H
#define BROOD_CORE_SETTLE_H

#include <stdint.h>

struct event;
struct worker;

/* Sets the worker's timer for the next sample. */
void settle_arm(struct worker *w);
/* Returns how much longer a starting worker must stay idle after that sample. */
uint64_t settle_extra_us(const struct worker *w);
/* EVENT_SAMPLED: the sample covers window_us, in which the worker was busy for busy_us. Returns
 * true if a starting worker has settled, and must now be made ready. */
bool settle_on_sample(
    struct worker *w, const struct event *ev, uint64_t window_us, uint64_t busy_us);
/* EVENT_SAMPLED, for a worker that is leaving (jobmemory_on_leave()). */
void settle_on_last_sample(const struct worker *w, const struct event *ev);
/* A lingering worker has accepted the test connection, so it is a server. */
void settle_on_accepted(struct worker *w);

#endif
