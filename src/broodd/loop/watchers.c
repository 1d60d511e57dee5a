/*
 * watchers: see the header. The way brood uses libuv, the table is the only memory that libuv gets
 * from realloc(). The first such request gets the static buffer, and all others go to realloc().
 * Pages of the buffer use no memory before they are touched.
 */
#include "broodd/loop/watchers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

/* libuv needs a pointer for each descriptor and two more, rounded up to a power of two: this is
 * enough for 65,534 descriptors. A larger table is allocated, which can fail. */
#define TABLE_BYTES (65536 * sizeof(void *))

static union {
	char bytes[TABLE_BYTES];
	max_align_t align;
} table;

static bool taken;

static void *
grow(void *p, size_t size)
{
	void *larger;

	if (size <= TABLE_BYTES && (p == &table || (!p && !taken))) {
		taken = true;
		return &table;
	}
	if (p != &table)
		return realloc(p, size);
	larger = malloc(size);
	if (larger) {
		memcpy(larger, &table, TABLE_BYTES);
		taken = false;
	}
	return larger;
}

static void
release(void *p)
{
	if (p == &table)
		taken = false;
	else
		free(p);
}

void
watchers_init(void)
{
	(void)uv_replace_allocator(malloc, grow, calloc, release); /* fails only for NULL */
}
