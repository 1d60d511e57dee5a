/*
 * trouble: holds a rollout whose release looks bad, and refuses the release if that lasts.
 *
 * A good release can look bad for a while: it is warming up, it is waiting for a lock, or the
 * database is down. So a sign of trouble only delays a rollout at first, and it does not count at
 * all if the old release shows it too.
 *
 *   sign                      it ends when                     the rollout fails
 *   ------------------------  -------------------------------  -------------------------------------
 *   most responses are 5xx    successes catch up, or 5xx stop  after TROUBLE_PATIENCE_MS
 *   the probe gets 502 - 504  a new worker passes it           when the probe would replace a worker
 *   a ready worker crashed    twice its uptime has passed      at the third crash in a row
 *
 * Trouble holds the app's remaining slots and the deploy's commit. The other apps of the deploy
 * continue, because one of them may be the cure, and the rollout cannot fail until they are done.
 */
#ifndef BROOD_CORE_TROUBLE_H
#define BROOD_CORE_TROUBLE_H

#include <stdbool.h>
#include <stdint.h>

struct app;
struct death;
struct worker;

#define TROUBLE_PATIENCE_MS 30000
#define TROUBLE_CRASHES     3

/* Call this before a forward rollout moves more slots, or ends. Returns true if it must not, because
 * it has to wait or has just failed. */
bool trouble_holds_rollout(struct app *a);
/* Returns true if the app's rollout is waiting for trouble to pass. */
bool trouble_is_awaited(const struct app *a);
/* Returns true if the replaced workers have to stay on standby because of trouble. */
bool trouble_keeps_standby(const struct app *a);
/* Call this when all slots have moved. Returns true if the rollout waits for the new release's first
 * response, which it does only briefly, and only on a busy site. */
bool trouble_awaits_response(struct app *a);

/* A slot's current worker has died by its own fault. Returns true if the caller must fail the rollout. */
bool trouble_on_crash(const struct death *d);
/* The gate admits w although it fails a probe that an old worker passes. Returns true if the rollout
 * will wait for a new worker to pass. */
bool trouble_on_excused(const struct worker *w);
/* w has failed so many periodic checks that it would be replaced. Returns true if that has failed the
 * rollout instead, so w may be leaving. */
bool trouble_on_unhealthy(struct worker *w, const char *reason);

#endif
