/*
 * epollsets: the shared epoll sets of the workers. A worker of libbrood waits in an epoll set that
 * the master made. The set has the worker's own listening sockets first, and then those of its
 * neighbours, all with EPOLLEXCLUSIVE, so that the kernel wakes the owner of a socket when it is
 * idle, and a neighbour when it is not.
 *
 * Because the sets belong to the master, it can change them without the worker: it registers
 * workers in a new order (R10), takes an old worker off all sockets (R21), and wakes another worker
 * for a connection that nobody accepts (R9).
 *
 * This file performs the core's actions on the listeners of an app; epollset.c handles the sets.
 */
#ifndef BROOD_BALANCE_EPOLLSETS_H
#define BROOD_BALANCE_EPOLLSETS_H

#include <jansson.h>

#include "broodd/balance/rescue.h"

/* Performs ACTION_EPOLLSET_GIVE, ACTION_EPOLLSET_JOIN, ACTION_EPOLLSET_CUT and ACTION_KICK. */
extern const struct rescue_method epollsets_rescue;

/* For another master: the sets of all apps. They are loaded when the core has its workers. */
json_t *epollsets_save(struct loop *l, const char *app); /* an element of the list; {} if it has none */
void epollsets_load(struct loop *l, const json_t *list);

#endif
