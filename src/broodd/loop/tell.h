/*
 * tell: reports an event of the master to everybody at once: the log, the journal, control clients
 * that follow events, and the process that waits for the start.
 */
#ifndef BROOD_LOOP_TELL_H
#define BROOD_LOOP_TELL_H

#include <sys/types.h>

#include "lib/log/log.h"
#include "broodd/core/action.h"

struct loop;
struct obituary;

/* Reports an event. event is from brood-protocol(7). who is NULL if the event is about the whole
 * cluster. Events at LOG_LEVEL_DEBUG go to the log only. */
void tell(struct loop *l, enum log_level level, const char *event, const struct log_who *who,
    const char *fmt, ...) __attribute__((format(printf, 5, 6)));
/* Warns about the whole cluster with "CAUSE: EFFECT". cause must not contain secrets. */
void tell_effect(struct loop *l, const char *event, const char *cause, const char *effect);

/* ACTION_TRANSITION and ACTION_NOTE are performed here. release: the directory of the release that the
 * event is about, or NULL. */
void tell_transition(struct loop *l, const struct action *a, const char *release);
void tell_note(struct loop *l, const struct action *a, const char *release);
/* Reports o and adds it to the journal, which takes over its last words and last output.
 * stop_signal: the worker's, or 0 if that is unknown. */
void tell_obituary(struct loop *l, struct obituary *o, const char *release, int stop_signal);

#endif
