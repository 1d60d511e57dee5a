/*
 * pace: whether a worker is free, busy or hung, according to what sockets/progress.c has recorded.
 */
#ifndef BROOD_CORE_PACE_H
#define BROOD_CORE_PACE_H

struct app;
struct worker;

/* How soon a worker would accept one more client, from worst to best. */
enum pace {
	PACE_HUNG, /* it is far behind the others, misses its pings, or is not serving */
	PACE_BUSY,
	PACE_FREE, /* it is ready, and its queue is empty */
};

/* w may be NULL. */
enum pace pace_of(const struct worker *w);
/* Returns the pace of the app's best worker. Workers of that pace receive the queues that are moved,
 * unless it is PACE_HUNG. */
enum pace pace_best(const struct app *a);
/* Ranks busy workers for new connections; lower is better. The unit is waiting clients. */
unsigned pace_backlog(const struct worker *w);

#endif
