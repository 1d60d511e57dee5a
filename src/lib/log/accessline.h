/*
 * accessline: recognizes a line in which a server logs a request, such as a health check.
 */
#ifndef BROOD_LOG_ACCESSLINE_H
#define BROOD_LOG_ACCESSLINE_H

#include <stddef.h>

/* Returns the part of the line that names the request, such as "GET /readyz", and its length in ret_len.
 * Returns NULL if the line names no request, or if it is an error. */
const char *accessline_find_request(const char *text, size_t len, size_t *ret_len);

#endif
