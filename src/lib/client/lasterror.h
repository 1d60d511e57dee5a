/*
 * lasterror: picks the line that names the error from a program's output. The error is rarely last:
 * frames, a runtime's version and a wrapper's complaints follow it.
 */
#ifndef BROOD_CLIENT_LASTERROR_H
#define BROOD_CLIENT_LASTERROR_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define LASTERROR_BYTES_MAX 300

struct client;
struct str;

/* Returns the start of the last line of text that names an exception or is logged as an error, or NULL. */
const char *lasterror_find(const char *text);

/* The next two append one escaped line of at most LASTERROR_BYTES_MAX bytes, without a newline. A line of
 * JSON is reduced to its message. They return false, and append nothing, if there is no error. */

/* Uses last_words and last_output of an exit record or a failed release command. If they name no error, it
 * takes the last line that has no level. The output of a worker that was killed explains nothing. */
bool lasterror_of_exit(struct str *out, const json_t *record);
/* Asks the master for the app's recent lines, and clears the client's notification callback. */
bool lasterror_in_log(
    struct str *out, struct client *c, const char *app, uint64_t max_age_ms, uint64_t deadline_us);

#endif
