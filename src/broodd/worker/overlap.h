/*
 * overlap: a program asks for a TCP address that overlaps one that its app has open, such as
 * 0.0.0.0:5173 beside 127.0.0.1:5173. Such listeners are rivals.
 *
 * The program may only be testing the port, or its address may have changed, and nothing tells the
 * two apart at listen(). A test must succeed without taking clients from the rival. So:
 *
 *   - A worker that is replacing or joining one that serves on the rival gets a decoy, which no
 *     connection can reach. It is not ready until it listens on the rival, too.
 *   - Any other worker gets a real listener beside the rival, on trial. It is muted, so that its
 *     clients retry. If the program keeps it open, it supersedes the rivals that nobody uses.
 *
 * The addresses of `listen` and `offer` are never rivals.
 */
#ifndef BROOD_WORKER_OVERLAP_H
#define BROOD_WORKER_OVERLAP_H

#include <stdint.h>

struct err;
struct launch;
struct listener;
struct loop;
struct node_query;
struct proc;

/* Lets a socket with SO_REUSEPORT bind the address of q beside its rivals in the app. */
void overlap_allow(struct loop *l, const char *app, const struct node_query *q);
/* Returns true if p has a lease on a TCP listener that overlaps the address of q, or equals it. */
bool overlap_is_held(const struct proc *p, const struct node_query *q);
/* Returns true if a starting worker of the app may have a decoy on the port of q. A bind() without
 * SO_REUSEPORT could conflict with it. */
bool overlap_has_decoy(const struct loop *l, const char *app, const struct node_query *q);
/* If the worker has to get a decoy for q, tells the core, and returns a listening socket that the
 * caller must close. Otherwise returns -1. */
int overlap_open_decoy(const struct proc *p, const struct node_query *q);
/* Like asked_open(), but also opens an address that has rivals. The caller must lease the listener,
 * and then call ports_review(). */
int overlap_open(struct loop *l, struct launch *la, const struct node_query *q,
    struct listener **ret, struct err *e);
/* Mutes, unmutes and closes the listeners that have or had rivals. Returns the time at which
 * the next trial ends, or PORT_STAYS. */
uint64_t overlap_review(struct loop *l);

#endif
