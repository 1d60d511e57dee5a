/*
 * snapshot_json: what one master tells the next, as JSON: apps with their workers (broodd/core/snapshot.h), events, and how
 * workers ended. The tables of members are the format, which later versions have to read: members may be
 * added, and none may change its meaning.
 */
#ifndef BROOD_CTL_SNAPSHOT_JSON_H
#define BROOD_CTL_SNAPSHOT_JSON_H

#include <jansson.h>

#include "broodd/core/snapshot.h"
#include "broodd/api/journal.h"
#include "broodd/api/metrics.h"

struct err;

/* Returns a new reference, or NULL without memory. Each element of its member "workers" belongs to the
 * worker of the same position in inherited_describe(). */
json_t *snapshot_json_save_app(const struct inherited_app *x);
/* Returns 0 and a description to be released with inherited_done(), or -EINVAL or -ENOMEM with a text. */
int snapshot_json_load_app(const json_t *saved, struct inherited_app *ret, struct err *e);

/* Events, obituaries and counters. Loading skips what it can't use. */
json_t *snapshot_json_save_journal(const struct journal *j, const struct core *core);
void snapshot_json_load_journal(const json_t *saved, struct journal *j);
json_t *snapshot_json_save_metrics(const struct metrics *m, const struct core *core);
void snapshot_json_load_metrics(const json_t *saved, struct metrics *m);

#endif
