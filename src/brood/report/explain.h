/*
 * explain: the queries and the output that `brood why` and `brood describe` share.
 */
#ifndef BROOD_COMMANDS_EXPLAIN_H
#define BROOD_COMMANDS_EXPLAIN_H

#include <jansson.h>
#include <stdint.h>

#define EXPLAIN_QUERY_MS 10000
#define EXPLAIN_QUOTE    "  | " /* precedes a line that the program wrote */

struct cli;
struct client;
struct target;

/* Calls method for the target's app and slot, or for the master's only app. Returns a new reference, or
 * prints the error, sets *ret_code and returns NULL. */
json_t *explain_query(const struct cli *cli, struct target *t, const char *method, int *ret_code);
/* Returns a new {"link", "target", "running"} if a release link leads away from the release that the app's
 * workers are started in, or else NULL. */
json_t *explain_find_moved_link(struct client *c, const char *app, uint64_t deadline_us);

void explain_print_heading(const struct cli *cli, const char *text);

/* Returns true if the worker of exit record o exited on request, without being killed. */
bool explain_is_intended(const json_t *o);
/* Prints exit record o. refusals, which may be NULL, maps pids to the events that explain their exits. The
 * last words are shortened to fit on the screen beside rows_used other rows; 0 = in full. */
void explain_print_exit(const struct cli *cli, const json_t *refusals, const json_t *app,
    const json_t *o, size_t rows_used);
/* Prints a list of exit records under a heading, unless it is empty. */
void explain_print_exits(const struct cli *cli, const json_t *refusals, const json_t *app,
    const json_t *list, const char *title);

#endif
