/*
 * redistribute: gives the connections in the accept queue of a Node worker to other workers when it
 * does not accept them, because it is stalled or dead. The master accepts them and sends them over
 * the channel, as under round robin. All other connections of such an app reach the workers without
 * the master.
 */
#ifndef BROOD_BALANCE_REDISTRIBUTE_H
#define BROOD_BALANCE_REDISTRIBUTE_H

#include <stdbool.h>

struct err;
struct listener;
struct loop;

int redistribute_init(struct loop *l, struct err *e);
/* Returns true if a worker of the app would take connections for that listener, now or once it has
 * taken those it was given. */
bool redistribute_is_possible(struct loop *l, const char *app, const struct listener *ls);
/* Gives the connections that wait at that seat to other workers, now and as these take them, until
 * the queue is empty. Returns how many went at once. The later ones are reported to
 * queues_redistributed(). */
unsigned redistribute_seat(
    struct loop *l, const char *app, const struct listener *ls, unsigned slot, unsigned seat);
void redistribute_done(struct loop *l);

#endif
