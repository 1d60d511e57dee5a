/*
 * steering: sends new connections to the seats that the core names (ACTION_STEER). Each steered
 * listener of the app gets a BPF program that chooses among the sockets of these seats. While new
 * connections are held off, the program sends them to the hold-off socket (lib/reuseport/queue.h), and
 * clients try again.
 *
 * The core knows seats, but not addresses. While a rollout adds or removes an address, workers
 * accept there at only some of the seats. The program of that address names only these seats, and
 * holds new connections off while there are none.
 */
#ifndef BROOD_BALANCE_STEERING_H
#define BROOD_BALANCE_STEERING_H

struct loop;
struct action;
struct listener;

void steering_apply(struct loop *l, const struct action *a);
/* Steers ls anew, because its group has grown or its order has changed. */
void steering_listener(struct loop *l, struct listener *ls);
/* Call this when a worker of app has changed its state, because it may accept at an address that
 * had no worker. */
void steering_on_transition(struct loop *l, const char *app);

#endif
