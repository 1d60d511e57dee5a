/*
 * repeats: holds back the output of a migration's retry for as long as it only repeats earlier attempts,
 * so that a traceback is shown once. An attempt that succeeds, or prints a new line, is shown in full.
 */
#ifndef BROOD_CLI_REPEATS_H
#define BROOD_CLI_REPEATS_H

#include <jansson.h>

struct str;

/* A list with the history of each slot that has printed something. NULL is the empty list. */
struct repeats;

/* The next two functions append any lines that should now be shown to out, each with a newline. */

/* Takes the member "output" of a notification, and the line that would show it. */
void repeats_add_line(
    struct repeats **list, const json_t *output, const char *line, struct str *out);
/* Ends the attempt of the app's process pid, or with 0, of its release command. */
void repeats_end_attempt(
    struct repeats *list, const char *app, json_int_t pid, bool has_failed, struct str *out);

void repeats_free(struct repeats *list);

#endif
