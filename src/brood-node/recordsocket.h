/*
 * recordsocket: makes the sockets of `brood profile` and `brood heap` in the loopwatch thread, and passes
 * this process's end to JavaScript in the main thread.
 */
#ifndef BROOD_NODE_RECORDSOCKET_H
#define BROOD_NODE_RECORDSOCKET_H

#include <uv.h>

/* Called in the loop's thread. It takes over fd. */
typedef void (*recordsocket_fn)(int fd, bool may_snapshot);

/* Call this in the loop's thread, before recordsocket_open() can be called. It does not keep the loop alive.
 * Returns 0 or a negative errno. */
int recordsocket_start(uv_loop_t *loop, recordsocket_fn fn);
/* Call this in the loop's thread, once recordsocket_open() can no longer be called. */
void recordsocket_stop(void);

/* For struct loopwatch_host. Returns the other end of a new socket, or a negative errno. */
int recordsocket_open(bool may_snapshot);

#endif
