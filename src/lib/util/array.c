/*
 * array: reallocation with overflow checks. The owner's pointer is accessed with memcpy() because
 * its type is not void *.
 */
#include "lib/util/array.h"

#include <errno.h>
#include <string.h>

#include "lib/util/mem.h"

#define FIRST_BYTES 64

int
array_resize(void *array, size_t n, size_t item_size)
{
	void *items;

	if (n > PTRDIFF_MAX / item_size)
		return -ENOMEM;
	memcpy((void *)&items, array, sizeof(items));
	/* realloc() may free the array if the size is 0. */
	items = mem_realloc(items, n > 0 ? n * item_size : 1);
	if (!items)
		return -ENOMEM;
	memcpy(array, (void *)&items, sizeof(items));
	return 0;
}

int
array_reserve(void *array, size_t *cap, size_t n, size_t max, size_t item_size)
{
	size_t wanted = *cap;

	if (n <= *cap)
		return 0;
	if (wanted == 0)
		wanted = item_size < FIRST_BYTES / 4 ? FIRST_BYTES / item_size : 4;
	while (wanted < n && wanted <= SIZE_MAX / 2)
		wanted *= 2;
	if (wanted > max)
		wanted = max;
	if (wanted < n || array_resize(array, wanted, item_size) < 0)
		return -ENOMEM;
	*cap = wanted;
	return 0;
}
