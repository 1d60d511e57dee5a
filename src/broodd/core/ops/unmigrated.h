/*
 * unmigrated: tracks which workers were started from files whose migration has failed.
 *
 * After an update in place, a crash, a failed probe or a limit starts the new files, even during
 * their migration. brood does not delay that, because the old worker may hold the very lock that
 * the migration is waiting for. It only shows these workers to the user. brood cannot see when the
 * files changed, so it counts from the start of the deploy.
 */
#ifndef BROOD_CORE_UNMIGRATED_H
#define BROOD_CORE_UNMIGRATED_H

#include <stdint.h>

struct app;
struct generation;
struct slot;
struct worker;

/* The migration of g, a generation of a, began at began_us and has ended. Call this before migration_note_run(). */
void unmigrated_on_migration(
    struct app *a, const struct generation *g, uint64_t began_us, bool has_succeeded);
/* Marks w, whose process has just been created, if it runs such files. */
void unmigrated_on_spawn(struct worker *w);
/* Returns true if the slot's worker, or its starting replacement, runs such files. */
bool unmigrated_has_slot(const struct slot *s);

#endif
