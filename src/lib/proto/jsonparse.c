/*
 * jsonparse: leaves the parser with longjmp() from its allocator. The parser holds no locks.
 */
#include "lib/proto/jsonparse.h"

#include <setjmp.h>
#include <stdlib.h>

static _Thread_local jmp_buf *current_parse;

static void *
allocate(size_t size)
{
	void *p = malloc(size);

	if (!p && current_parse)
		longjmp(*current_parse, 1);
	return p;
}

void
jsonparse_init(void)
{
	json_set_alloc_funcs(allocate, free);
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
