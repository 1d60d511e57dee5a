/*
 * ports: follows the ports that programs open themselves, closes them as the master would by
 * core/sockets/portpolicy.h, and checks that this happens neither too early nor too late.
 */
#ifndef SIM_PORTS_H
#define SIM_PORTS_H

#include "world.h"

/* Records which of the event's launches have other addresses than the running generation. */
void ports_before_step(const struct event *ev);
/* Call this after each step. */
void check_ports(struct sim *s);

#endif
