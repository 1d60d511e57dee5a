/*
 * pair: lets the workers of two neighboring slots share a listening socket (sockets = pairs).
 */
#ifndef BROOD_CORE_PAIR_H
#define BROOD_CORE_PAIR_H

struct app;
struct generation;
struct slot;
struct worker;

/* Returns true if neighboring workers of generation g share their sockets. */
bool pair_is_wanted(const struct generation *g);
/* Chooses the socket for a new worker of s, whose current worker may still be serving. */
void pair_pick(const struct slot *s, const struct generation *g, unsigned *back, unsigned *seat);
/* Moves w to a socket of its own slot, which other workers' epoll sets can then include. */
void pair_part(struct worker *w);
/* Returns true if another worker may accept the connection that tests the starting worker w. */
bool pair_covers(const struct worker *w);
/* Returns true if x is draining or stopping, and may still accept from w's socket. */
bool pair_is_rival(const struct worker *x, const struct worker *w);
/* Returns true if w is starting and has such a rival. Its readiness test then counts only if w has accepted it. This
 * happens without pairs too: a slot has two seats, so its third worker gets that of the first. */
bool pair_is_contested(const struct worker *w);
/* Returns true if another worker is serving on w's socket. */
bool pair_is_served(const struct worker *w);
/* Returns true if w stops accepting on request, and another worker will take its queue. */
bool pair_has_successor(const struct worker *w);
/* Returns true if the draining worker w must keep serving, because others still use its socket. */
bool pair_must_wait(const struct worker *w);
/* Advances starting workers that cannot be tested, and draining ones that are waiting for peers. */
void pair_advance(struct app *a);
/* Returns the worker that accepts from that seat of slot `home`, or will once it has started; or
 * NULL. If there are several, it prefers a ready one to one that is draining or stalled. */
const struct worker *app_find_reader(const struct app *a, unsigned home, unsigned seat);
/* The same, among the workers for which fits() returns true. */
const struct worker *app_find_reader_that(const struct app *a, unsigned home, unsigned seat,
    bool (*fits)(void *arg, const struct worker *w), void *arg);
/* Returns true if another worker's process also has w's socket. */
bool worker_has_company(const struct worker *w);

#endif
