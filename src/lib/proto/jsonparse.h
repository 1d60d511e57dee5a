/*
 * jsonparse: parses JSON in a process that has to survive a failed allocation.
 *
 * Jansson's lexer ignores a failure to grow its token buffer, and then aborts or writes past the end of
 * a string (jansson issue 362). So the parse is abandoned at the first failure.
 */
#ifndef BROOD_PROTO_JSONPARSE_H
#define BROOD_PROTO_JSONPARSE_H

#include <jansson.h>
#include <stddef.h>

/* Sets Jansson's allocator for the whole process, so a library must not call this. */
void jsonparse_init(void);

/* Works like json_loadb(); error may be NULL. After jsonparse_init(), it returns NULL if memory runs
 * out. The values parsed up to that point are then leaked. */
json_t *jsonparse(const char *text, size_t len, size_t flags, json_error_t *error);

#endif
