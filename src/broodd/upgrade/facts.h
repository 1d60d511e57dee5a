/*
 * facts: what one master tells the next, as JSON: apps with their workers (broodd/core/succession.h), events, and how
 * workers ended. The tables of members are the format, which later versions have to read: members may be
 * added, and none may change its meaning.
 */
#ifndef BROOD_CTL_FACTS_H
#define BROOD_CTL_FACTS_H

#include <jansson.h>

#include "broodd/core/succession.h"
#include "broodd/api/journal.h"
#include "broodd/api/metrics.h"

struct err;

/* Returns a new reference, or NULL without memory. Each element of its member "workers" belongs to the
 * worker of the same position in inherited_describe(). */
json_t *facts_save_app(const struct inherited_app *x);
/* Returns 0 and a description to be released with inherited_done(), or -EINVAL or -ENOMEM with a text. */
int facts_load_app(const json_t *facts, struct inherited_app *ret, struct err *e);

/* Events, obituaries and counters. Loading skips what it can't use. */
json_t *facts_save_journal(const struct journal *j, const struct core *core);
void facts_load_journal(const json_t *facts, struct journal *j);
json_t *facts_save_metrics(const struct metrics *m, const struct core *core);
void facts_load_metrics(const json_t *facts, struct metrics *m);

#endif
