/*
 * stepfeed: the messages that show an operation's progress to one reader: events, and the output of steps.
 * A step is a `release` command or an app that is a migration. A reader that falls behind loses lines, and
 * the next message says how many, so that a step can neither block the master nor make it grow.
 */
#ifndef BROOD_API_STEPFEED_H
#define BROOD_API_STEPFEED_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct journal_event;
struct line_record;

/* A reader with more unread bytes than this loses lines. Its queue needs as much again for events. */
#define STEPFEED_BACKLOG_BYTES ((size_t)256 * 1024)

/* One reader. Zero-initialize it. */
struct stepfeed {
	uint64_t skipped; /* lines that were lost since the last message */
};

/* Returns true if any step is running. */
bool stepfeed_is_active(const struct core *c);
/* Returns true if a step wrote this line of the app's log. */
bool stepfeed_wants_line(const struct core *c, const char *app, const struct line_record *rec);

/* Returns {"output": ...} for a step's line, as a new reference. backlog_bytes is what the reader has not read
 * yet. Returns NULL, and counts the line as lost, if that is too much or memory is short. */
json_t *stepfeed_line(
    struct stepfeed *f, size_t backlog_bytes, const char *app, const struct line_record *rec);
/* Returns {"event": ...} as a new reference, with "step": true for an event of a migration app. Returns NULL
 * if memory is short. */
json_t *stepfeed_event(struct stepfeed *f, const struct core *c, const struct journal_event *e);

#endif
