/*
 * order: the key `after`: which apps start and stop before others.
 */
#ifndef BROOD_CORE_ORDER_H
#define BROOD_CORE_ORDER_H

struct app;
struct core;
struct generation;

enum order {
	ORDER_UP,
	ORDER_WAITS,
	ORDER_FAILED, /* it will not come up by itself */
};
/* Returns the worst state among the dependencies of g, a generation of `a`. Sets *ret to the app in
 * that state, or to NULL if all are up. */
enum order order_find(const struct app *a, const struct generation *g, const struct app **ret);
/* Logs once which app the head of the queue is waiting for, if any. Call this when no app can
 * advance any further. */
void order_tell(struct app *a);
/* Returns true if another app comes after this one, now or once its queued operations have run. A
 * stopped app with autostart = no counts only if this one has run to completion before. */
bool order_has_follower(const struct app *first);
/* Returns true if the stop at the head of the app's queue has to wait for the stop of an app that comes after it. */
bool order_delays_stop(const struct app *a);
/* Lets one stop begin if all of them are waiting for each other. Returns true if it did. */
bool order_break_cycle(struct core *c);
/* Returns true if an app that comes after this one has a process. */
bool order_is_needed(const struct app *a);
/* Returns the app that a has to wait for before it starts or restarts (key `after`), or NULL. */
const struct app *app_waits_for(const struct app *a);

#endif
