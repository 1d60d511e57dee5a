/*
 * jsonparse: leaves the parser with longjmp() from its allocator. The parser holds no locks.
 */
#include "lib/proto/jsonparse.h"

#include <setjmp.h>

static thread_local jmp_buf *current_parse;
static json_malloc_t wrapped_malloc;

static void *
allocate(size_t size)
{
	void *p = wrapped_malloc(size);

	if (!p && current_parse)
		longjmp(*current_parse, 1);
	return p;
}

__attribute__((constructor)) void
jsonparse_init(void)
{
	json_malloc_t current_malloc;
	json_free_t current_free;

	json_get_alloc_funcs(&current_malloc, &current_free);
	if (current_malloc == allocate)
		return;
	wrapped_malloc = current_malloc;
	json_set_alloc_funcs(allocate, current_free);
}

/* Jansson may outlive a libbrood that was loaded with dlopen(). */
__attribute__((destructor)) static void
unwrap_allocator(void)
{
	json_malloc_t current_malloc;
	json_free_t current_free;

	json_get_alloc_funcs(&current_malloc, &current_free);
	if (current_malloc == allocate)
		json_set_alloc_funcs(wrapped_malloc, current_free);
}

json_t *
jsonparse(const char *text, size_t len, size_t flags, json_error_t *error)
{
	jmp_buf parse;
	json_t *value;

	if (setjmp(parse) != 0) {
		current_parse = NULL;
		if (error)
			*error = (json_error_t){.text = "out of memory"};
		return NULL;
	}
	current_parse = &parse;
	value = json_loadb(text, len, flags, error);
	current_parse = NULL;
	return value;
}
