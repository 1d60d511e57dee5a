/*
 * kept: connections of brood_fetch() that wait for the next request to the same server, a list for each
 * loop. They don't keep the loop running, and are closed after one to two times KEPT_MS.
 */
#ifndef BROOD_HTTP_KEPT_H
#define BROOD_HTTP_KEPT_H

#include "brood.h"

#define KEPT_MS 15000

/* server is any text that names one: host and port. Returns the connection that was used last, now the
 * caller's, or -1. */
int kept_take(struct brood_loop *loop, const char *server);
/* Takes fd, or closes it where it can't be kept. */
void kept_put(struct brood_loop *loop, const char *server, int fd);

#endif
