/*
 * waits: who is waiting for an app, and whom the app may be waiting for, from the kernel's TCP sockets. app is
 * its status, from a master that usage_is_visible(). The results are described under FINDINGS in brood(1).
 */
#ifndef BROOD_CLIENT_WAITS_H
#define BROOD_CLIENT_WAITS_H

#include <jansson.h>

struct port_sockets;

/* Returns a new "clients" object, or NULL if no client has been waiting for a second. */
json_t *waits_count_clients(const json_t *app, const struct port_sockets *all);
/* Returns a new "peers" object, or NULL if no readable process of the app has an outgoing connection. */
json_t *waits_list_peers(const json_t *app, const struct port_sockets *all);

#endif
