/*
 * diagnosis: an app's findings as text, with the details that only the methods "why" and "logs" have. It is
 * shared by `brood why` and brood-top. Details can hold request paths and log lines, so brood-httpd must not
 * use it.
 *
 * These functions append whole lines, which are escaped. A line starts with "APP: ", or is indented because it
 * belongs to the one above.
 */
#ifndef BROOD_CLIENT_DIAGNOSIS_H
#define BROOD_CLIENT_DIAGNOSIS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct client;
struct str;

struct diagnosis {
	const json_t *app; /* from the status, with its findings */
	const json_t *why; /* the result of "why"; NULL = no details */
	struct client *client; /* for the last error in the log, unless why has "details" */
	uint64_t deadline_us;
	bool shows_slots; /* the caller explains each slot, so findings about one are left out */
};

/* Appends each finding with its details and advice, and then the request that has waited longest. */
void diagnosis_add_findings(struct str *out, const struct diagnosis *d);
/* Appends the failure of the release command, and the last crash, each with its error. */
void diagnosis_add_failures(struct str *out, const json_t *why);

/* Returns true for the exit record of a crash, or of a replacement at max_memory. Replacements at
 * max_requests and max_lifetime are routine. */
bool diagnosis_is_trouble(const json_t *record);

#endif
