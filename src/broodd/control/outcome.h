/*
 * outcome: which release each app runs after an operation on a whole project.
 */
#ifndef BROOD_CONTROL_OUTCOME_H
#define BROOD_CONTROL_OUTCOME_H

#include <jansson.h>

struct loop;

/* Adds "apps" to the data of an error: which release each app runs now. plan: of changes_json(), whose kept apps are
 * left out; or NULL. Takes over data, which may be NULL, and returns the new data. */
json_t *outcome_add(const struct loop *l, const json_t *plan, json_t *data);

#endif
