/*
 * lobby: an epoll set in which new connections wait for their first bytes. A libuv handle takes seven
 * system calls over its life, and this takes one, which matters if a connection has only one request.
 */
#ifndef BROOD_HTTP_LOBBY_H
#define BROOD_HTTP_LOBBY_H

#include <uv.h>

struct brood_http;
struct conn;

struct lobby {
	uv_poll_t poll;
	int fd; /* -1: there is no set */
	unsigned n_waiting;
};

/* If this fails, so does every lobby_add(). */
void lobby_open(struct brood_http *http);
/* No connection may be waiting. */
void lobby_close(struct brood_http *http);
/* Keeps the caller's pin for conn_read_first(), which it calls once c is readable. False: the caller has to poll c itself. */
bool lobby_add(struct conn *c);
/* Takes c out of the set, if it is in it. is_closing: its descriptor is about to be closed. */
void lobby_remove(struct conn *c, bool is_closing);

#endif
