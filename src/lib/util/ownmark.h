/*
 * ownmark: how a worker marks a connection to its own port, so that steering can send it back to that worker.
 *
 * An unprivileged BPF program sees only the packet, not the process that sent it. So the mark is the maximum
 * segment size in the SYN. Setting that needs no privilege, and leaves the connection's addresses as they are.
 */
#ifndef BROOD_UTIL_OWNMARK_H
#define BROOD_UTIL_OWNMARK_H

#include <stdint.h>

#define OWNMARK_MODULE "brood-connect.so"

/* The length that the module passes to setsockopt(). It exempts the call from interception (lib/spawn/trap.c). */
#define OWNMARK_OPTION_BYTES 20

/* Returns the mark for a worker's id. No common MTU yields these sizes, and TCP_MAXSEG allows up to 32767. */
static inline uint16_t
ownmark_of(unsigned worker)
{
	return (uint16_t)(24576 + worker % 8000);
}

#endif
