/*
 * outcome: what the files on disk mean for an operation on a whole project.
 */
#ifndef BROOD_CONTROL_OUTCOME_H
#define BROOD_CONTROL_OUTCOME_H

#include <jansson.h>

struct err;
struct loop;

/* Adds "apps" to the data of an error: which release each app runs now. plan: of changes_json(), whose kept apps are
 * left out; or NULL. Takes over data, which may be NULL, and returns the new data. */
json_t *outcome_add(const struct loop *l, const json_t *plan, json_t *data);
/* Checks the files of the releases that a rollback of the project returns to, and opens their sockets. Returns 0, or
 * -ESTALE with e. */
int outcome_prepare_rollback(struct loop *l, struct err *e);

#endif
