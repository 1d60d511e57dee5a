/*
 * logplace: finds the log files of an instance that does not run, which nobody can be asked about.
 */
#ifndef BROOD_CLI_LOGPLACE_H
#define BROOD_CLI_LOGPLACE_H

#include <jansson.h>
#include <sys/types.h>

#include "brood/logs/logline.h"

struct saved;

/* Returns an array of objects with "app", "path" and perhaps "stream", as in the result of the method `logs`.
 * An app with log_lines = raw has "raw" and perhaps "shared" as well, and the stream of log_copy is "copy".
 * Apps that write to no file are left out.
 *
 * If the configuration cannot be read, the array has the file that logplace_own_file() returns, without
 * an app. */
json_t *logplace_of_saved(const struct saved *s);

/* Returns a new array with the "files" and the "raw_files" in the result of the method `logs`. */
json_t *logplace_of_answer(const json_t *result);

/* Returns the path of the log that a master in the background writes if its configuration names no other:
 * malloc, or NULL if there is no such file. */
char *logplace_own_file(const char *instance);

/* The log outlives `brood delete`, and a later instance of the same name appends to it. The first
 * function records the time of the deletion beside the log. The second copies that time, or "". */
void logplace_note_deletion(const char *instance);
void logplace_get_deletion(const char *instance, char ret[LOGLINE_TIME_LEN + 1]);
/* Returns the user of struct safepath for such a place, or for one of a master's "files". Older masters name none. */
uid_t logplace_get_user(const json_t *place);
/* Returns true if a slot is wanted, and the bare lines of that place may be those of other slots. */
bool logplace_mixes_slots(const json_t *place, int slot);

#endif
