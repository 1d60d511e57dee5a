/*
 * heap: controls how soon the C library gives free memory back to the kernel. These functions
 * allocate nothing; lib/util/mem.h does. On a C library without these switches (musl, which needs none)
 * the functions do nothing.
 */
#ifndef BROOD_BASE_HEAP_H
#define BROOD_BASE_HEAP_H

/* Makes the C library keep little free memory, for a long-lived process that is mostly idle: large
 * blocks get their own mappings, and the top of the heap stays small. Call it before the first
 * thread starts. */
void heap_keep_small(void);

/* Returns free pages to the kernel now, also those in the middle of the heap. This walks over the
 * whole heap, so call it after a large piece of work, not in a loop. */
void heap_trim(void);

#endif
