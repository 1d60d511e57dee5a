/*
 * fnv: the hash FNV-1a of 64 bits. File names and addresses contain it, so it must stay the same.
 */
#ifndef BROOD_BASE_FNV_H
#define BROOD_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>

#define FNV_BEGIN UINT64_C(0xcbf29ce484222325) /* the hash of nothing */

/* Returns the hash of the bytes that gave `hash`, and data behind them. */
uint64_t fnv_add(uint64_t hash, const void *data, size_t len);

#endif
