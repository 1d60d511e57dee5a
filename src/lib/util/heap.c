/*
 * heap: see heap.h.
 */
#include "lib/util/heap.h"

#ifdef HAVE_MALLOC_H
#include <malloc.h>
#endif

void
heap_keep_small(void)
{
#ifdef HAVE_MALLOPT
	(void)mallopt(M_MMAP_THRESHOLD, 32 * 1024);
	(void)mallopt(M_TRIM_THRESHOLD, 64 * 1024);
	(void)mallopt(M_TOP_PAD, 16 * 1024);
#endif
}

void
heap_trim(void)
{
#ifdef HAVE_MALLOC_TRIM
	(void)malloc_trim(0);
#endif
}
