/*
 * preparation: retries an app that the master could not prepare at boot, as when its program or its directory
 * is missing.
 *
 * The generation of such an app is only a placeholder, and starts no process. An operation that needs its workers
 * waits as it does for a release command, and in the same state (struct release_command). So the app is down
 * meanwhile (down.h), the apps in whose `after` it is wait for it, and a command can supersede its retries.
 */
#ifndef BROOD_CORE_PREPARATION_H
#define BROOD_CORE_PREPARATION_H

struct app;
struct core;
struct event;
struct generation;

/* Asks the master to prepare g, a generation of a that is_unprepared. */
void preparation_begin(struct app *a, struct generation *g);
/* Returns why the app cannot start, if it is waiting for the next attempt to prepare it. Otherwise returns NULL. */
const char *preparation_get_fault(const struct app *a);
/* EVENT_PREPARED. Takes over the event's launch. a may be NULL. */
void preparation_on_result(struct core *c, struct app *a, const struct event *ev);

#endif
