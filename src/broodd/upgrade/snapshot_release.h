/*
 * snapshot_release: takes the release of a launch from a snapshot. Masters before 0.3.0 saved none, so it is
 * reconstructed from the real paths that they did save.
 */
#ifndef BROOD_UPGRADE_SNAPSHOT_RELEASE_H
#define BROOD_UPGRADE_SNAPSHOT_RELEASE_H

#include <jansson.h>

struct conf_app;
struct loop_options;
struct release;

/* saved is from launch_save(). Returns one reference, or NULL without memory. */
struct release *snapshot_release_load(
    const struct loop_options *o, const json_t *saved, const struct conf_app *app);

#endif
