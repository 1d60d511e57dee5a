/*
 * activity: tells the core whether an app with idle_stop has clients (core/slots/sleep.h). A client is a
 * connection that is open, or that has come and gone since the last sample. The master's own health
 * checks are not clients.
 */
#ifndef BROOD_BALANCE_ACTIVITY_H
#define BROOD_BALANCE_ACTIVITY_H

struct action;
struct activity;
struct loop;

/* Performs ACTION_ACTIVITY. A sample is taken in the next turn of the loop. It yields no
 * EVENT_ACTIVITY while a health check is running or memory is short. */
void activity_request(struct loop *l, const struct action *a);
/* Ignores the app's connections until activity_resume() is called with the result, which is NULL if
 * the app is not being sampled. */
struct activity *activity_pause(struct loop *l, const char *app);
/* x may be NULL. */
void activity_resume(struct activity *x);
/* Stops all sampling. */
void activity_done(struct loop *l);

#endif
