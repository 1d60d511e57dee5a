/*
 * eventrules: decides from an event's code whether, when and in which words a command shows it.
 */
#ifndef BROOD_CLI_EVENTRULES_H
#define BROOD_CLI_EVENTRULES_H

#include <jansson.h>

struct app_tally;
struct cli;

enum showing {
	SHOW_NEVER,
	SHOW_NOW,
	SHOW_AT_END, /* once, with the names of all the apps that it applies to */
	SHOW_ON_FAILURE, /* the same, but it matters only as a possible cause */
};

/* Returns when the command shows the event to people. The caller has to check for --json. */
enum showing event_choose_showing(const struct cli *cli, const json_t *event);
/* Returns true for a failure that the command's final error may repeat. */
bool event_is_failure(const json_t *event);
/* Returns true if the event's text has a duration that differs from worker to worker. */
bool event_is_timed(const json_t *event);
/* Returns "old " or "new " if the slot's name could mean either of two workers, or else "". */
const char *event_version_prefix(const json_t *event);
/* Replaces the event's text if people need a remedy or plainer words. app is the tally of its app. */
void event_reword(json_t *event, const struct app_tally *app);

#endif
