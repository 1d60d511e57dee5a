/*
 * jsontext: JSON looked at as text, where a tree would cost more than it tells: what a
 * worker sent is checked and handed on byte for byte, and its outermost members are found. Pure.
 */
#ifndef BROOD_IPC_JSONTEXT_H
#define BROOD_IPC_JSONTEXT_H

#include <stdbool.h>
#include <stddef.h>

#define JSON_TEXT_DEPTH_MAX 1024

/* One member of the outermost object. Both point into the text. */
struct json_member {
	const char *key; /* between its quotes, escapes as they are */
	size_t key_len;
	const char *value;
	size_t value_len;
};

typedef void (*json_member_fn)(void *arg, const struct json_member *m);

/* Whether text is one well-formed JSON value, nested no deeper than JSON_TEXT_DEPTH_MAX. fn (may be
 * NULL) is called for each member of the outermost object, in order, also where a fault follows. */
bool json_text_scan(const char *text, size_t len, json_member_fn fn, void *arg);

enum json_token_kind {
	JSON_TOKEN_OPEN, /* { or [ */
	JSON_TOKEN_KEY,
	JSON_TOKEN_SCALAR,
};

struct json_token {
	enum json_token_kind kind;
	const char *text; /* as written, with any quotes */
	size_t len;
	unsigned depth; /* open levels, including the one that this token opens */
};

typedef void (*json_token_fn)(void *arg, const struct json_token *t);

/* Like json_text_scan(), but calls fn for each token at any depth. */
bool json_text_walk(const char *text, size_t len, json_token_fn fn, void *arg);

/* Returns the position after the string that opens at `at`, or end if the string is not closed. This
 * validates nothing. */
const char *json_text_skip_string(const char *at, const char *end);

#endif
