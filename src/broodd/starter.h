/*
 * starter: reports to the process that started the master and reads from --ready-fd: progress while
 * workers start, then one line with the result. The queue is bounded, and the master does not
 * block. If the process does not read, progress is lost, but the result is not.
 */
#ifndef BROOD_MASTER_STARTER_H
#define BROOD_MASTER_STARTER_H

#include "broodd/api/journal.h"

struct line_record;
struct loop;

/* Takes over fd; -1 = nobody waits. Returns 0 or a negative errno. */
int starter_init(struct loop *l, int fd);
void starter_done(struct loop *l);
void starter_on_event(struct loop *l, const struct journal_event *e);
void starter_on_step_line(struct loop *l, const char *app, const struct line_record *rec);
/* These report the result of the start. The descriptor is closed when the line is written. */
void starter_on_ready(struct loop *l);
/* app: the one that failed; "": any; NULL: no worker has started. goes_on: the master does not end, since
 * some workers serve. */
void starter_on_failed(
    struct loop *l, int code, const char *message, const char *app, bool goes_on);

#endif
