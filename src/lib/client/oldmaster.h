/*
 * oldmaster: reads from the sentences of masters up to 0.7.0 what later ones send as members.
 *
 * This is the only client code that knows the master's wording, and it is frozen, because those
 * releases are. A new fact needs a new member in brood-protocol(7).
 */
#ifndef BROOD_CLIENT_OLDMASTER_H
#define BROOD_CLIENT_OLDMASTER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* These functions add the members that an old master omits. They ignore NULL, and a newer master's messages. */
void oldmaster_complete_event(json_t *event);
void oldmaster_complete_error(json_t *data, const char *message);
void oldmaster_complete_plan(json_t *plan);
/* Removes the figures from the reasons of stalled workers, which date from the start of the stall. */
void oldmaster_drop_stale_figures(const json_t *slots);

/* Each of these stands in for the member in its comment. Call it only if that member is missing. */
size_t oldmaster_slot_name_len(const char *message); /* "app" and "slot"; 0 if there are none */
const char *oldmaster_slot_failure(const json_t *slot); /* "failure", or else "reason" */
const char *oldmaster_exit_failure(const char *reason); /* "failure", or else reason */
bool oldmaster_is_at_memory_limit(const json_t *obituary); /* "at_memory_limit" */
bool oldmaster_has_stack(const json_t *obituary); /* "has_stack" */
bool oldmaster_is_between_runs(const json_t *slot); /* the app's "down" */
bool oldmaster_is_done(const json_t *slot); /* "done" */
bool oldmaster_is_job_running(const json_t *result); /* "running" */

#endif
