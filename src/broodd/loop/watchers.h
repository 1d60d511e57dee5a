/*
 * watchers: gives libuv static memory for its table of descriptors, because uv__io_start() calls
 * abort() if that table cannot grow.
 */
#ifndef BROOD_LOOP_WATCHERS_H
#define BROOD_LOOP_WATCHERS_H

/* Call this once, before libuv is first used. */
void watchers_init(void);

#endif
