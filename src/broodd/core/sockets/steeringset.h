/*
 * steeringset: decides which sockets get new connections.
 */
#ifndef BROOD_CORE_STEERINGSET_H
#define BROOD_CORE_STEERINGSET_H

struct app;
struct worker;

/* Call this after a change that the steering table depends on. */
void steer_touch(struct app *a);
/* Recomputes the steering table, and sends it out if it has changed. Called at the end of each step. */
void steer_settle(struct app *a);
/* Rebuilds a restored app's table for its new master, without changing whether clients are held off. */
void steer_resume(struct app *a);
/* Returns true if new connections go to that seat, according to the table from before this step. */
bool steer_reaches(const struct app *a, unsigned slot, unsigned seat);
/* Returns true if each client stays with one slot (`balance = sticky`). Workers of an older
 * generation may have another setting. */
bool steer_is_sticky(const struct app *a);
/* Returns true if the connections that a slot's worker makes to its own port must reach that worker. The answer
 * changes only with the state of one of the app's workers. */
bool steer_keeps_own(const struct worker *w);
/* Returns true if clients must not be held off even though no worker is ready: a starting one may already serve them
 * (ready = uptime:), or its check may connect like a client (ready = exec:). */
bool steer_admits_early(const struct app *a);
/* Returns true if another worker of the app uses the shared epoll set. */
bool epollset_has_other(const struct worker *w);

#endif
