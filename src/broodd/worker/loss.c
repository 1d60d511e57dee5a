/*
 * loss: the warnings about dropped messages. None quotes a message, which may hold private data.
 */
#include "broodd/worker/loss.h"

#include <stdio.h>

#include "broodd/loop/tell.h"
#include "broodd/worker/process.h"
#include "lib/util/clock.h"

static const char *const warnings[LOSS_CAUSE_MAX] = {
    [LOSS_TOO_LONG] = "that is too long; raise message_max",
    [LOSS_MALFORMED] =
        "that is not valid JSON, or is nested more than 1024 levels deep; send such data as a string",
    [LOSS_NO_RECIPIENT] =
        "without a recipient; \"to\" must name a running worker of this app that uses the channel",
    [LOSS_SOCKET] = "whose socket could not be passed; the recipient must be a Node.js cluster "
                    "worker that reads its messages and has a free descriptor",
    [LOSS_QUEUE_FULL] = "for a worker that is reading too slowly; send less, or raise message_max "
                        "to enlarge its queue",
    [LOSS_UNREADABLE] =
        "that the worker cannot parse, such as one with \\u0000, half an emoji or a "
        "huge number",
};

static void
warn_once(unsigned *logged, unsigned bit, struct proc *p, const char *before, const char *text,
    const char *after)
{
	const struct log_who who = {
	    .app = p->app, .slot = (int)p->slot, .pid = p->pid, .generation = p->generation};

	p->report.loss_us = clock_now_us();
	(void)snprintf(p->report.loss, sizeof(p->report.loss), "dropped a message %s%s%s", before,
	    text, after);
	if (*logged & (1U << bit))
		return;
	*logged |= 1U << bit;
	tell(p->loop, LOG_LEVEL_WARN, "message_dropped", &who, "%s", p->report.loss);
}

void
loss_warn(struct loss_log *log, struct proc *p, enum loss_cause cause)
{
	warn_once(&log->causes, cause, p, "", warnings[cause], "");
}

void
loss_warn_of_limit(struct loss_log *log, struct proc *p, enum payload_status status)
{
	warn_once(&log->limits, status, p, "that ", payload_status_to_string(status),
	    "; send such data as a string");
}
