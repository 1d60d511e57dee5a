/*
 * acceptorder: changes a listener's place in the epoll set of a libuv loop.
 *
 * epoll reports ready descriptors in the order in which they became ready, so a listener comes
 * before the connection that it has just accepted. Node.js would therefore accept a second client
 * before it reads the first one's request, and the master can only move a client that is still queued.
 */
#ifndef BROOD_NODE_ACCEPTORDER_H
#define BROOD_NODE_ACCEPTORDER_H

/* Makes the set report client before listener, if the client has already sent something. Call it
 * in the loop's thread, after uv_read_start() for the new client and before the next poll. If that
 * is not possible, the order stays as it is. Either way, a listener that was in the set remains there. */
void acceptorder_read_first(int set, int client, int listener);

/* Removes listener from the set, even during acceptorder_read_first(), which does nothing from then
 * on. A signal handler may call this in any thread. It changes errno. */
void acceptorder_stop(int set, int listener);

#endif
