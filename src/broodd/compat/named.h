/*
 * named: finds the listener of the configuration that a Node worker means when it calls listen().
 * The master does not open such an address a second time.
 */
#ifndef BROOD_NODE_NAMED_H
#define BROOD_NODE_NAMED_H

#include "lib/proto/nodecluster.h"

struct err;
struct launch;
struct listener;
struct loop;
struct proc;

/* Finds the listener of la's configuration that q means, or opens a new one. p is the worker that
 * asks. Returns 0, or a negative errno that the program gets, with a
 * text if there is more to say. If the worker gets a decoy (broodd/worker/overlap.h), *ret is NULL, and the
 * caller must close *ret_decoy. */
int named_listener(struct loop *l, struct launch *la, const struct proc *p,
    const struct node_query *q, struct listener **ret, int *ret_decoy, struct err *e);

#endif
