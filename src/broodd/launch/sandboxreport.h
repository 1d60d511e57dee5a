/*
 * sandboxreport: tells the user what an app's sandbox allows, and why it got in the way. These
 * functions do nothing for a launch without a sandbox.
 */
#ifndef BROOD_LAUNCH_SANDBOXREPORT_H
#define BROOD_LAUNCH_SANDBOXREPORT_H

#include <jansson.h>

struct launch;
struct loop;
struct obituary;

/* Returns the policy as brood-protocol(7) describes it, or NULL without a sandbox or on failure. encode
 * makes a string from a path. */
json_t *sandbox_to_json(
    const struct loop *l, const struct launch *la, json_t *(*encode)(const char *));
/* Warns of the ways in which the sandbox will be weaker or stricter than the user expects. */
void sandbox_warn(struct loop *l, const struct launch *la);
/* Names the key to set if a worker's last words show a permission error. */
void sandbox_explain_death(struct loop *l, const struct obituary *o);

#endif
