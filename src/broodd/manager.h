/*
 * manager: informs the service manager with READY, RELOADING, STATUS, STOPPING, WATCHDOG, and with
 * EXTEND_TIMEOUT_USEC while a start, a reload or the stop takes long. Without a service manager
 * these functions do nothing. The event loop itself sends WATCHDOG, so that the manager notices a
 * loop that hangs.
 */
#ifndef BROOD_MASTER_MANAGER_H
#define BROOD_MASTER_MANAGER_H

#include <stdint.h>

#include "broodd/core/action.h"

struct loop;

/* watchdog_us is the interval that the manager expects, or 0 without a watchdog. Returns 0 or a
 * negative errno. */
int manager_init(struct loop *l, uint64_t watchdog_us);
void manager_done(struct loop *l);
/* Call this when the state may have changed. The manager is informed at the end of this turn of the
 * loop. */
void manager_touch(struct loop *l);
/* Call this when a reload begins. It ends with the reply to request, or with
 * manager_reload_failed(). */
void manager_reloading(struct loop *l, request_id request);
void manager_reload_failed(struct loop *l, request_id request, const char *why);
void manager_on_reply(struct loop *l, const struct action *reply);

#endif
