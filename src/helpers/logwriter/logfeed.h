/*
 * logfeed: what a log writer reads from the master on descriptor 0, and what it says to the master on
 * descriptor 2.
 */
#ifndef BROOD_SYS_LOGFEED_H
#define BROOD_SYS_LOGFEED_H

#include <signal.h>
#include <stddef.h>

#include "lib/log/logrecord.h"

struct err;

#define LOGFEED_TEXT_MAX 65536 /* bytes of text that come at once */

/* All zero is a feed that has read nothing. */
struct logfeed {
	char *buf;
	size_t at, len, cap; /* buf[at..len) was not taken */
	size_t peeked; /* bytes at the end of buf that are still in the input pipe */
	bool has_scratch;
	int scratch[2]; /* the pipe that tee(2) copies to */
};

enum logfeed_kind { LOGFEED_NOTHING, LOGFEED_TEXT, LOGFEED_RECORD };

struct logfeed_item {
	struct logrecord record; /* LOGFEED_RECORD */
	const char *bytes; /* of the record, or text; valid until the next call of logfeed_read() */
	size_t len;
};

/* Waits for input and reads once. waiting: the signals that are blocked meanwhile; one of the others ends the
 * wait. Returns false at the end of the input.
 *
 * The bytes stay in the pipe until the next call, so write them out before that. If this process is killed, the
 * master sends whatever is still in the pipe to the next one. */
bool logfeed_read(struct logfeed *f, const sigset_t *waiting);
/* Takes the next whole record, or whole lines of text. A line that is longer than LOGFEED_TEXT_MAX comes in
 * pieces. ended: there is no more input, so that text without a newline is taken, too. */
enum logfeed_kind logfeed_take(struct logfeed *f, bool ended, struct logfeed_item *ret);
void logfeed_done(struct logfeed *f);

/* A log writer lives until its input ends, and must not die of a signal before. Ignores all that are sent to
 * end or to remind a process. */
void logfeed_ignore_signals(void);
/* Sends a line to the master, which tells the operator. */
void logfeed_complain(const struct err *e);
/* Tells the master that writing fails with a negative errno, and has cost this many more lines of the worker
 * with that pid (0 = of no worker). An error of 0 means that writing works again. The line is
 * LOGFEED_LOSS, followed by the three numbers. */
#define LOGFEED_LOSS "loss "
void logfeed_report_loss(int error, int32_t pid, unsigned lines);
/* Tells the master how many lost lines the log does not mention yet, so that the next writer can record them. The
 * line is LOGFEED_UNTOLD, followed by the two numbers. */
#define LOGFEED_UNTOLD "untold "
void logfeed_report_untold(int error, uint64_t lines);

#endif
