/*
 * selfcheck: detects bugs in the core of a running master: broken invariants and refused transitions.
 *
 * The invariants cover every slot, which is too slow after each event of a large app. They are therefore
 * checked only in sanitized builds, with log_level = debug, or if $BROOD_BUG_LOG is set.
 *
 * $BROOD_BUG_LOG is the absolute path of an existing file, to which the master appends a line for each bug.
 * Tests read that file, because the log's destination, level and format vary from test to test.
 */
#ifndef BROOD_LOOP_SELFCHECK_H
#define BROOD_LOOP_SELFCHECK_H

#include "broodd/core/event.h"

struct action_list;
struct core;

/* Checks the core after it has handled an event of this kind and returned these actions. */
void selfcheck_step(const struct core *c, enum event_kind kind, const struct action_list *actions);

/* Reports an event that was dropped for lack of memory. */
void selfcheck_report_lost(enum event_kind kind);

#endif
