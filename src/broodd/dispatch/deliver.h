/*
 * deliver: reaches one worker although a neighbour accepts from the same socket. A Node worker takes connections
 * from its channel, too. So the master connects to a socket of the worker's slot from which nobody
 * accepts, accepts there itself, and sends the connection to the worker.
 */
#ifndef BROOD_BALANCE_DELIVER_H
#define BROOD_BALANCE_DELIVER_H

struct listener;
struct loop;
struct worker;

/* The socket to which the master connects to reach a worker. */
struct delivery {
	unsigned slot, seat;
	bool by_channel; /* call deliver_now() when the connection is established */
};

/* Returns the way to w. If the neighbours of w can't be avoided, one of them may accept the connection. */
struct delivery deliver_to(const struct worker *w);
/* Accepts the connection that waits at that socket of ls, and sends it to w. Returns 0 or a negative errno. */
int deliver_now(
    struct loop *l, const struct worker *w, const struct listener *ls, const struct delivery *d);

#endif
