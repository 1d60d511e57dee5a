/*
 * down: an app is down if it has served, is meant to run, and has no ready worker because of
 * a failure: its own, or that of an app that it comes after.
 */
#ifndef BROOD_CORE_DOWN_H
#define BROOD_CORE_DOWN_H

struct app;

enum down {
	DOWN_NO,
	DOWN_BOOTING, /* a boot is starting it, and nothing has failed yet, although it may be hung */
	DOWN_RETRYING, /* it comes back by itself once the cause is gone */
	DOWN_FAILED, /* it is waiting for an operator */
	DOWN_MAX,
};

enum down down_state_of(const struct app *a);
/* Returns true for DOWN_BOOTING and DOWN_RETRYING. */
bool down_is_retried(const struct app *a);
/* Returns true if the app has a start that is waiting for another app, or for its release command. */
bool down_has_waiting_start(const struct app *a);
/* Returns true if the app has served. The previous master's record does not count during a first start that
 * someone has typed. */
bool down_has_served(const struct app *a);

#endif
