/*
 * signalfirst: the default handover of a lone job, which is one worker without a port.
 *
 * After its stop signal, a bot saves its state for the next copy, whereas a queue worker takes no
 * more jobs and finishes those in progress. The master cannot tell them apart. Starting the successor
 * at once would run the bot twice, and waiting for the exit would stall the queue. So the successor
 * starts when the old worker has exited, or SIGNALFIRST_WAIT_MS after it was told to stop.
 *
 * The old worker may still hold a lock then. A successor that dies early beside it is therefore tried
 * again once it has exited.
 *
 * Apart from signalfirst_on_told(), these functions are only for an app for which
 * appkind_signals_first() is true.
 */
#ifndef BROOD_CORE_SIGNALFIRST_H
#define BROOD_CORE_SIGNALFIRST_H

/* Docker and supervisord kill a program after this long. So one that stops cleanly there never
 * overlaps its successor here. */
#define SIGNALFIRST_WAIT_MS 10000

struct death;
struct slot;
struct worker;

/* Records that the worker has been signaled, or has agreed to drain. Only the first call counts. */
void signalfirst_on_told(struct worker *w);
/* Returns true if the old worker has had its time, so that its successor may start beside it. */
bool signalfirst_may_overlap(const struct worker *old);
/* Logs each old worker beside which the slot is about to start one, after it has waited for them. */
void signalfirst_report_overlap(struct slot *s);
/* Call this when the slot's current worker has died. Returns true if it gets another try, because an
 * old worker may hold its lock. leave_blocks() is then true until that one has exited. */
bool signalfirst_retries(struct slot *s, const struct death *d, bool is_own_fault);

#endif
