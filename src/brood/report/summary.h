/*
 * summary: the lines that open and close a change: its plan, each app's outcome, and the last line.
 */
#ifndef BROOD_CLI_SUMMARY_H
#define BROOD_CLI_SUMMARY_H

#include <jansson.h>

struct app_tally;
struct cli;
struct client;
struct str;

/* Returns true if the command reports outcomes instead of events: start, deploy, apply, reload,
 * restart, rollback or scale, without --verbose or --dry-run. */
bool summary_is_brief(const struct cli *cli);
/* Appends "deploying release 42 to web (changed: env) and api".
 * release is a directory, or "" if unknown. */
void summary_add_plan(
    struct str *out, const struct cli *cli, const json_t *plan, const char *release);
/* Prints "web: 4/4 ready (312 ms)" for each app in the array, and the total time if there is a plan
 * or more than one app. Then warns of workers that crashed. The apps come from a full status.
 * seen comes from progress_seen(), and may be NULL. planned comes from progress_release(). */
void summary_print_apps(const struct cli *cli, struct client *client, const json_t *apps,
    const struct app_tally *seen, const char *planned, bool has_plan);
/* Prints the last line of a failed change: what failed, what is running now, and then advice.
 * cause is the summary of the error. client is NULL if the master has exited. */
void summary_print_failure(
    const struct cli *cli, struct client *client, const char *cause, const char *advice);

#endif
