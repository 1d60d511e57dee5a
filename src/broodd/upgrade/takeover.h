/*
 * takeover: starts a master that goes on with the workers of another one, as its record says. The process
 * is the same: its program was replaced, and it has the same children and descriptors.
 */
#ifndef BROOD_MASTER_TAKEOVER_H
#define BROOD_MASTER_TAKEOVER_H

#include "broodd/loop/loop.h"

struct conf;
struct err;

/* Reads the record from fd, which is closed, and fills the options with what it says. o->inherited is a new
 * reference, which has to live as long as the master, since the options have strings of it. Returns 0 with the
 * configuration in force, or a negative errno with a text. */
int takeover_begin(int fd, struct loop_options *o, struct conf **ret, struct err *e);
/* Takes over the open sockets, before anybody opens one. */
int takeover_sockets(struct loop *l, struct err *e);
/* Takes over apps, workers and clients, in place of the first start. */
int takeover_apps(struct loop *l, struct err *e);

#endif
