/*
 * sandboxreport: tells the user what an app's sandbox allows, and why it got in the way. These
 * functions do nothing for a launch without a sandbox.
 */
#ifndef BROOD_LAUNCH_SANDBOXREPORT_H
#define BROOD_LAUNCH_SANDBOXREPORT_H

#include <jansson.h>
#include <stdint.h>

struct action;
struct launch;
struct loop;
struct obituary;
struct str;

/* Returns the policy as brood-protocol(7) describes it, or NULL without a sandbox or on failure. encode
 * makes a string from a path. */
json_t *sandbox_to_json(
    const struct loop *l, const struct launch *la, json_t *(*encode)(const char *));
/* Warns of the ways in which the sandbox will be weaker or stricter than the user expects. */
void sandbox_warn(struct loop *l, const struct launch *la);
/* Names the key to set if a worker's last words show a permission error. */
void sandbox_explain_death(struct loop *l, const struct obituary *o);
/* If a reply reports a failure, and its app has started a sandboxed process since that wall-clock time,
 * appends that the sandbox may be the cause, and what to allow. */
void sandbox_add_cause(
    const struct loop *l, const struct action *reply, uint64_t since_ms, struct str *out);
/* Returns the member "sandbox_problems" of the method "why", or NULL if there are none. */
json_t *sandbox_problems(struct loop *l, const struct launch *la);

/* Landlock ties a rule to an inode. This warns of each path that has a new one since a running worker
 * started, and calls watch, unless it is NULL, with the paths that can go stale. */
void sandbox_check_rules(
    struct loop *l, const struct launch *la, void (*watch)(void *arg, const char *path), void *arg);
/* Call this before a worker or a release command is started. */
void sandbox_note_start(struct loop *l, const struct launch *la);

#endif
