/*
 * snapshot_json: events, exit records and counters as JSON, for the next master. The tables of members
 * are the format, which later versions have to read: members may be added, and none may change its
 * meaning.
 */
#ifndef BROOD_CTL_SNAPSHOT_JSON_H
#define BROOD_CTL_SNAPSHOT_JSON_H

#include <jansson.h>

#include "broodd/core/model/cluster.h"
#include "broodd/api/journal.h"
#include "broodd/api/metrics.h"

/* Events, obituaries and counters. Loading skips what it can't use. */
json_t *snapshot_json_save_journal(const struct journal *j, const struct core *core);
void snapshot_json_load_journal(const json_t *saved, struct journal *j);
/* Saves the counters of one app. Loading takes an array of them. */
json_t *snapshot_json_save_metrics(const struct metrics *m, const struct app *a);
void snapshot_json_load_metrics(const json_t *saved, struct metrics *m);
/* The counts of deploys. saved may be NULL. */
json_t *snapshot_json_save_deploys(const struct metrics *m);
void snapshot_json_load_deploys(const json_t *saved, struct metrics *m);

#endif
