/*
 * actionlist: how the core's files add actions to the current step.
 */
#ifndef BROOD_CORE_ACTIONLIST_H
#define BROOD_CORE_ACTIONLIST_H

#include "broodd/core/action.h"

struct app;
struct core;
struct slot;
struct worker;

/* Returns true if there is memory for the next action. */
bool action_has_room(struct core *c);
/* The action_push functions add an action, which the caller must fill in before it adds another.
 * They never return NULL; see action_is_lost(). */
struct action *action_push(struct core *c, enum action_kind kind);
struct action *action_push_app(struct app *a, enum action_kind kind);
struct action *action_push_slot(struct slot *s, enum action_kind kind);
struct action *action_push_worker(struct worker *w, enum action_kind kind);
/* Returns true if there was no memory for this action, so that it will not be performed. */
bool action_is_lost(const struct action *act);
/* The note functions add ACTION_NOTE, which becomes a log line and an event. `bad` makes it a warning. */
void note_app(struct app *a, enum note_kind kind, bool bad, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
void note_slot(struct slot *s, enum note_kind kind, bool bad, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
void note_worker(struct worker *w, enum note_kind kind, bool bad, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* Sets the code of the note that was just added. */
void note_set_code(struct core *c, enum note_code code);
/* These two silently truncate long text, because only people read it. */
void text_set(char dst[ACTION_TEXT_MAX], const char *src);
void text_format(char dst[ACTION_TEXT_MAX], const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
