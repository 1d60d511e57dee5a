/*
 * loss: warns about dropped messages, once for each worker and cause, and records the latest
 * loss in the worker's report.
 */
#ifndef BROOD_WORKER_LOSS_H
#define BROOD_WORKER_LOSS_H

#include "lib/proto/payload.h"

struct proc;

/* The snapshot stores these as bits, so add new causes at the end. */
enum loss_cause {
	LOSS_TOO_LONG,
	LOSS_MALFORMED,
	LOSS_NO_RECIPIENT,
	LOSS_SOCKET,
	LOSS_QUEUE_FULL,
	LOSS_UNREADABLE,
	LOSS_CAUSE_MAX
};

/* The warnings that were logged about one worker. All zero means none. */
struct loss_log {
	unsigned causes; /* a bit for each enum loss_cause */
	unsigned limits; /* a bit for each enum payload_status */
};

/* Warns that a message from p, or for p, was dropped. */
void loss_warn(struct loss_log *log, struct proc *p, enum loss_cause cause);

/* Warns that p sent a payload that exceeds a limit. */
void loss_warn_of_limit(struct loss_log *log, struct proc *p, enum payload_status status);

#endif
