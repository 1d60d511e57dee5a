/*
 * hooks: the programs of the sections [hook:NAME], which are told what happens. Each runs in a process
 * of its own, one at a time. The master never waits for it: events that come meanwhile are kept, up to
 * a limit, for its next start.
 */
#ifndef BROOD_MASTER_HOOKS_H
#define BROOD_MASTER_HOOKS_H

#include <jansson.h>

struct loop;
struct journal_event;

/* Gives the event to the hooks that want it. */
void hooks_on_event(struct loop *l, const struct journal_event *e);
/* Returns true if some hook has `on = finding`. */
bool hooks_want_findings(const struct loop *l);
/* Gives one of the app's findings (lib/client/findings.h) to those hooks. */
void hooks_on_finding(struct loop *l, const char *app, const json_t *finding);
/* Returns the queued events and the running programs for the snapshot, as a new reference. */
json_t *hooks_save(const struct loop *l);
/* Takes them over, with their pauses and timeouts. list may be NULL. is_child is as in tracked_load(). */
void hooks_load(struct loop *l, const json_t *list, bool is_child);
/* Starts those for which events wait. Hooks that run go on by themselves. */
void hooks_done(struct loop *l);

#endif
