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

/* Both of these give escaped lines of at most LASTERROR_BYTES_MAX bytes, without a newline. A line of JSON is
 * reduced to its message. */

/* Appends the error in last_words and last_output of an exit record or a failed release command, or else the last
 * line that has no level. Returns false if there is none. The output of a killed worker explains nothing. */
bool lasterror_of_exit(struct str *out, const json_t *record);
/* Returns a new object with the details "last_error" and "log" (FINDINGS in brood(1)), from the app's output of
 * the last five minutes. Clears the client's notification callback. */
json_t *lasterror_read_log(struct client *c, const char *app, uint64_t deadline_us);

#endif
