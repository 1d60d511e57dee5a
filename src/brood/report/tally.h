/*
 * tally: what the events of one command have shown about each app.
 */
#ifndef BROOD_CLI_TALLY_H
#define BROOD_CLI_TALLY_H

#include <jansson.h>
#include <stdint.h>

#include "lib/util/str.h"

/* A list in the order of the apps' first events. NULL is the empty list. */
struct app_tally {
	struct app_tally *next;
	char name[64]; /* "" for events about the whole instance */
	unsigned ready, ready_by_http, assumed_ready; /* counts of workers */
	json_t *crashes; /* by generation, from the moment that one of its workers was ready */
	bool has_doubtful_check;
	bool has_rollout, was_held;
	bool has_moved; /* its events named two directories, so there is a release to go back to */
	uint64_t began_us; /* when its first process started, or 0 */
	uint64_t took_us; /* from then until its last worker was ready, or 0 */
	struct str first_release; /* the first directory that an event named */
	struct str unsignaled; /* the text of the event with the code "ready_unsignaled" */
	struct str wait; /* the text of the event that says what it is waiting for now */
};

/* Counts the event. Returns the tally of its app, or NULL without memory. */
struct app_tally *tally_add_event(struct app_tally **list, const json_t *event);
/* Returns NULL if the app had no event. */
const struct app_tally *tally_find(const struct app_tally *list, const char *app);
/* Returns how often workers of that generation crashed after one of them had become ready. app may be NULL. */
json_int_t tally_count_crashes(const struct app_tally *app, json_int_t generation);
/* Returns true if the event reports the start of a worker or of a release command. */
bool tally_is_beginning(const json_t *event);
void tally_free(struct app_tally *list);

#endif
