/*
 * freemem: how much more memory this process and its children can use.
 */
#ifndef BROOD_LINUX_FREEMEM_H
#define BROOD_LINUX_FREEMEM_H

#include <stdint.h>

/* Returns MemAvailable of proc_meminfo(5) in bytes, or less if the limit of the caller's cgroup or of one
 * above it leaves less. Returns 0 if /proc is not mounted. */
uint64_t freemem_bytes(void);
/* The same, plus the free swap that the cgroups allow. Returns UINT64_MAX if /proc/meminfo cannot be read. */
uint64_t freemem_with_swap_bytes(void);
/* Returns the machine's memory in bytes, or the lowest limit of those cgroups. Returns 0 without /proc. */
uint64_t freemem_limit_bytes(void);

#endif
