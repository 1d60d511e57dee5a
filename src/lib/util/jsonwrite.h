/*
 * jsonwrite: writes compact JSON directly into a string, which is much faster than building a
 * jansson tree first. rpc_add_value() uses it for existing trees. Running out of memory
 * sets str_failed().
 */
#ifndef BROOD_LIB_UTIL_JSONWRITE_H
#define BROOD_LIB_UTIL_JSONWRITE_H

#include <stddef.h>
#include <stdint.h>

struct str;

enum json_escaping {
	JSON_ESCAPE_REQUIRED, /* only what RFC 8259 requires; other bytes are copied unchecked */
	JSON_ESCAPE_PRINTABLE, /* also DEL and C1 controls; invalid UTF-8 becomes U+FFFD */
};

/* Appends the contents of a JSON string, without quotes. */
void json_add_escaped(struct str *out, const char *text, size_t len, enum json_escaping how);
/* Appends a JSON string with its quotes, using JSON_ESCAPE_REQUIRED. */
void json_add_string(struct str *out, const char *text, size_t len);
/* Appends finished JSON text, and escapes the DEL and C1 controls in its strings. JSON allows them, but a
 * terminal obeys them. */
void json_add_document(struct str *out, const char *json);

/* Each function below writes one member or element, preceded by a comma unless out is empty or
 * ends with an opening bracket. key is a literal that needs no escaping, or NULL in an array. */

/* Writes only the key; the caller appends the value. */
void json_write_key(struct str *out, const char *key);
/* bracket is '{' or '[' for opening, '}' or ']' for closing. */
void json_write_open(struct str *out, const char *key, char bracket);
void json_write_close(struct str *out, char bracket);

#endif
