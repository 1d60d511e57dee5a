/*
 * handles: frees an object that contains libuv handles. libuv uses a handle until its close
 * callback has run, so the object has to outlive all of them. This is the lowest folder that uses
 * libuv, so all of the master can call it.
 */
#ifndef BROOD_OUTPUT_HANDLES_H
#define BROOD_OUTPUT_HANDLES_H

#include <stddef.h>

/* Closes the handles, which are pointers to any uv_*_t, and calls destroy(owner) in a later turn of the
 * loop. NULL pointers are skipped. The handles' `data` is overwritten. If
 * memory is short, the owner is never destroyed. */
#define HANDLES_CLOSE(destroy, owner, ...)                     \
	handles_close(destroy, owner, (void *[]){__VA_ARGS__}, \
	    sizeof((void *[]){__VA_ARGS__}) / sizeof(void *))

void handles_close(void (*destroy)(void *owner), void *owner, void *const *handles, size_t len);

#endif
