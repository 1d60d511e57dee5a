/*
 * history: the figures of each app over the last hour, in steps of ten seconds. They are reckoned from
 * one answer of the master to the next. No clock and no I/O.
 */
#ifndef BROOD_HTTPD_HISTORY_H
#define BROOD_HTTPD_HISTORY_H

#include <jansson.h>
#include <stdint.h>

#define HISTORY_STEP_MS 10000
#define HISTORY_STEPS   360

struct history;

struct history *history_new(void); /* NULL without memory */
void history_free(struct history *h); /* NULL is fine */
/* Takes the figures of an answer to `status` with the members of usage_add(). now_ms: monotonic. */
void history_add(struct history *h, const json_t *status, uint64_t now_ms);
/* Adds to `to`: step_ms; step, the number of the present step; from, the number of the first step that
 * follows, which is `from` or the first that is kept. Adds to each app of to.apps: the object history,
 * with an array of each figure that is known in one of these steps. Its last value is that of the
 * present step; null: not known. Adds nothing before the first history_add(). */
void history_put(const struct history *h, json_t *to, uint64_t from);

#endif
