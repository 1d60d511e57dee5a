/*
 * progress: events of an operation under way: a line per slot that is rewritten on a terminal, warnings
 * and long waits everywhere, a line per event with --verbose, nothing with --json.
 */
#ifndef BROOD_CLI_PROGRESS_H
#define BROOD_CLI_PROGRESS_H

#include <jansson.h>
#include <stdbool.h>

struct app_tally;
struct cli;
struct progress;
struct str;

struct progress *progress_new(const struct cli *cli); /* NULL without memory: shows nothing */
/* Says that the user starts a program without an address, so that the master may wait for a port that never
 * comes. NULL p is fine. */
void progress_doubt_port(struct progress *p);
/* Shows a plan. In one line, it waits for the first event that names the release. NULL p is fine. */
void progress_show_plan(struct progress *p, const json_t *plan);
/* Returns the list of apps that had events. NULL p is fine. */
const struct app_tally *progress_seen(const struct progress *p);
/* Returns the directory of the release that the plan has named, or "". NULL p is fine. */
const char *progress_release(const struct progress *p);
void progress_free(struct progress *p);
/* Shows the event or the line of a step's output in a notification's parameters, or in a line from
 * --ready-fd. Other messages are ignored. NULL p is fine. */
void progress_show_message(struct progress *p, const json_t *message);
/* Returns true if all these last words are among the latest lines of a step. NULL p is fine. */
bool progress_step_wrote(const struct progress *p, const struct str *words);
/* Empties the last words of a failure if they would only repeat the lines above them. NULL p is fine. */
void progress_drop_repeated(const struct progress *p, struct str *words);
/* Shows the warnings and failures that were held back, except those that error names. Call this
 * before printing the outcome; error is its message, or "" on success. NULL p is fine. */
void progress_finish(struct progress *p, const char *error);
/* Adds the array "warnings" to a document for --json, if there were any. NULL p is fine. */
void progress_add_warnings(const struct progress *p, json_t *document);
/* Returns a new reference to that array, or NULL if there were none. NULL p is fine. */
json_t *progress_ref_warnings(const struct progress *p);
/* Call this before each wait for an event; arg is a struct progress, or NULL. If no event has come for a while, it
 * prints once what the operation waits for. Returns after how many milliseconds to call it again, or -1. */
int progress_idle(void *arg);
/* The slot that something went wrong with last ("web.2"), or NULL: for the hint. */
const char *progress_suspect(const struct progress *p);

/* One event as text without its newline: "web.2: ready after 14 ms (pid 812, generation 8)". */
void event_add_text(struct str *out, const json_t *event, bool with_generation);

#endif
