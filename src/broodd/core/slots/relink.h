/*
 * relink: when a worker exits with 0 by itself, its slot restarts with the release that the app's
 * link now points to. Queue workers are deployed this way. The other slots keep their workers, and
 * restart the old release after a crash.
 *
 * The master prepares the new release just before it reports such an exit. A rejected one
 * (rollback.h) is not followed.
 */
#ifndef BROOD_CORE_RELINK_H
#define BROOD_CORE_RELINK_H

struct app;
struct core_target;
struct death;
struct generation;
struct slot;
struct worker;

/* Returns true if the worker's successor would follow the link if the worker exited with 0 now. */
bool relink_applies(const struct worker *w);
/* EVENT_RELINKED. Returns 0 and takes over the launch of t, or returns a negative errno. */
int relink_offer(struct app *a, const struct core_target *t);
/* Chooses the release for the next worker of a slot whose worker has died. */
void relink_on_death(struct slot *s, const struct death *d);
/* A worker of g has served. If g is a linked release, it becomes the current one. */
void relink_on_served(struct app *a, struct generation *g);

#endif
