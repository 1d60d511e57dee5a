/*
 * snapshot_old: compatibility with masters whose records have no member "core". They saved only part of
 * the core, and described an operation in progress as a task that starts over.
 */
#ifndef BROOD_UPGRADE_SNAPSHOT_OLD_H
#define BROOD_UPGRADE_SNAPSHOT_OLD_H

#include <jansson.h>
#include <stdint.h>

struct inherited_app;

/* Adds the members that such a master needs to a saved app, so that a downgrade works. */
void snapshot_old_save(json_t *app);
/* Completes x, which was loaded from an app that such a master saved. x->ops must have room for one more.
 * now_us is the monotonic time. Returns NULL, or the name of a member that is invalid. */
const char *snapshot_old_load(const json_t *saved, uint64_t now_us, struct inherited_app *x);

#endif
