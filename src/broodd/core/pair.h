/*
 * pair: workers that share a socket with their neighbours (sockets = pairs).
 */
#ifndef BROOD_CORE_PAIR_H
#define BROOD_CORE_PAIR_H

#include <stdbool.h>

struct app;
struct generation;
struct slot;
struct worker;

/* Returns true if neighbouring workers of generation g share their sockets. */
bool pair_is_wanted(const struct generation *g);
/* Chooses the socket of a new worker of s, whose current worker may serve meanwhile. */
void pair_pick(const struct slot *s, const struct generation *g, unsigned *back, unsigned *seat);
/* Gives w a socket of its own slot, from which the master can make others accept, too. */
void pair_part(struct worker *w);
/* Returns true if another worker may accept the connection that tests the starting worker w. */
bool pair_covers(const struct worker *w);
/* Returns true if another worker serves at the socket of w. */
bool pair_is_served(const struct worker *w);
/* Returns true if w stops accepting when it is asked, and another worker takes what waits at its socket. */
bool pair_has_successor(const struct worker *w);
/* Returns true if w, which is to leave, has to serve on, because others go on using its socket. */
bool pair_must_wait(const struct worker *w);
/* Looks at starting workers that can't be tested, and at leaving ones that wait for others. */
void pair_advance(struct app *a);
/* Only slots from `home` up to the one before pair_end() may use the sockets of slot `home`. */
unsigned pair_end(const struct app *a, unsigned home);
/* Returns how many slots use that socket, or used it last. */
unsigned pair_count_slots(const struct app *a, unsigned home, unsigned seat);

#endif
