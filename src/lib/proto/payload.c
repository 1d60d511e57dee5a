/*
 * payload: finds, checks and copies the data of a message without converting its values.
 */
#include "lib/proto/payload.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lib/proto/frame.h"
#include "lib/proto/jsonparse.h"
#include "lib/proto/jsontext.h"
#include "lib/proto/msg.h"
#include "lib/util/str.h"

#define DEPTH_MAX  (MSG_DEPTH_MAX - 1) /* the envelope takes one level */
#define DIGITS_MAX 4300 /* Python's json.loads() raises ValueError for a longer integer */

const char *
payload_status_to_string(enum payload_status status)
{
	static const char *const phrases[PAYLOAD_STATUS_MAX] = {
	    [PAYLOAD_OK] = "is valid",
	    [PAYLOAD_INVALID] = "is not valid JSON",
	    [PAYLOAD_TOO_DEEP] = "is nested more than 15 levels deep",
	    [PAYLOAD_TOO_MANY_VALUES] = "has more than 65536 values",
	    [PAYLOAD_INTEGER_TOO_LONG] = "has an integer of more than 4300 digits",
	};

	return phrases[status];
}

/* Returns the position after the string that opens at `at`, or end if the string is not closed. */
static const char *
skip_string(const char *at, const char *end)
{
	while ((at = memchr(at + 1, '"', (size_t)(end - at - 1))) != NULL) {
		const char *backslashes = at;

		while (backslashes[-1] == '\\')
			backslashes--;
		if ((at - backslashes) % 2 == 0)
			return at + 1;
	}
	return end;
}

/* Returns the value of a string literal, or NULL if it has no escapes or Jansson rejects it. */
static json_t *
decode_escapes(const char *literal, size_t len)
{
	return memchr(literal, '\\', len) ? jsonparse(literal, len, JSON_DECODE_ANY, NULL) : NULL;
}

static bool
literal_equals(const char *literal, size_t len, const char *name)
{
	json_t *decoded = decode_escapes(literal, len);
	bool is_equal;

	if (!decoded)
		return len == strlen(name) + 2 && memcmp(literal + 1, name, len - 2) == 0;
	is_equal = strcmp(json_string_value(decoded), name) == 0;
	json_decref(decoded);
	return is_equal;
}

/* Returns the position of the comma or bracket that follows a value, or end. */
static const char *
skip_value(const char *at, const char *end)
{
	size_t depth = 0;

	for (; at < end; at = *at == '"' ? skip_string(at, end) : at + 1) {
		bool closes = *at == '}' || *at == ']';

		if (depth == 0 && (closes || *at == ','))
			break;
		if (closes)
			depth--;
		else if (*at == '{' || *at == '[')
			depth++;
	}
	return at;
}

bool
payload_find(const char *object, size_t len, const char *name, struct payload *ret)
{
	const char *at = object, *end = object + len;

	do {
		const char *key = memchr(at, '"', (size_t)(end - at));
		const char *key_end = key ? skip_string(key, end) : end;
		const char *colon = memchr(key_end, ':', (size_t)(end - key_end));

		if (!key || !colon)
			return false;
		at = skip_value(colon + 1, end);
		if (at < end && literal_equals(key, (size_t)(key_end - key), name)) {
			*ret = (struct payload){.text = colon + 1, .len = (size_t)(at - colon - 1)};
			return true;
		}
	} while (at < end && *at == ',');
	return false;
}

static bool
has_long_integer(const struct payload *p)
{
	const char *at = p->text, *end = at + p->len;

	while (at < end) {
		const char *start = at;
		bool is_integer = true;

		if (!isdigit((unsigned char)*at)) {
			at = *at == '"' ? skip_string(at, end) : at + 1;
			continue;
		}
		for (; at < end && strchr("0123456789.eE+-", *at); at++)
			is_integer = is_integer && isdigit((unsigned char)*at);
		if (is_integer && at - start > DIGITS_MAX)
			return true;
	}
	return false;
}

enum payload_status
payload_check(struct payload *p)
{
	size_t depth = frame_json_depth(p->text, p->len, JSON_TEXT_DEPTH_MAX);
	json_t *tree;

	/* Text that is too deep for the scanner gets the benefit of the doubt. */
	if (!utf8_is_valid(p->text, p->len) ||
	    (depth <= JSON_TEXT_DEPTH_MAX && !json_text_scan(p->text, p->len, NULL, NULL)))
		return PAYLOAD_INVALID;
	if (depth > DEPTH_MAX)
		return PAYLOAD_TOO_DEEP;
	if (frame_json_is_vast(p->text, p->len))
		return PAYLOAD_TOO_MANY_VALUES;
	tree = jsonparse(p->text, p->len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL);
	p->is_unusual = tree == NULL;
	json_decref(tree);
	return p->is_unusual && has_long_integer(p) ? PAYLOAD_INTEGER_TOO_LONG : PAYLOAD_OK;
}

/* Returns the UTF-16 code unit of the escape at text[at], or -1. */
static long
read_escape(const char *text, size_t len, size_t at)
{
	char hex[5] = "";

	if (at + 6 > len || memcmp(text + at, "\\u", 2) != 0)
		return -1;
	memcpy(hex, text + at + 2, 4);
	return strspn(hex, "0123456789abcdefABCDEF") == 4 ? strtol(hex, NULL, 16) : -1;
}

/* Returns the offset of the next \u0000 or unpaired surrogate, or len. */
static size_t
find_unusual_escape(const char *text, size_t len, size_t at)
{
	for (; at < len; at += text[at] == '\\' ? 2 : 1) {
		long unit = read_escape(text, len, at);

		if ((unit & ~0x3ff) == 0xd800 &&
		    (read_escape(text, len, at + 6) & ~0x3ff) == 0xdc00)
			at += 6;
		else if (unit == 0 || (unit & ~0x7ff) == 0xd800)
			return at;
	}
	return len;
}

bool
payload_has_lone_surrogate(const struct payload *p)
{
	for (size_t at = 0; (at = find_unusual_escape(p->text, p->len, at)) < p->len; at += 6)
		if (read_escape(p->text, p->len, at) != 0)
			return true;
	return false;
}

void
payload_replace_unusual_escapes(char *text, size_t len)
{
	for (size_t at = 0; (at = find_unusual_escape(text, len, at)) < len; at += 6)
		memcpy(text + at + 2, "fffd", 4);
}

void
payload_add(struct str *out, const struct payload *p)
{
	const char *run = p->text, *end = run + p->len;

	for (const char *at = run; at < end; at = *at == '"' ? skip_string(at, end) : at + 1) {
		/* This includes NUL, which Jansson overlooks after a number. */
		if ((unsigned char)*at <= ' ') {
			str_add_n(out, run, (size_t)(at - run));
			run = at + 1;
		}
	}
	str_add_n(out, run, (size_t)(end - run));
}

static int
on_dump(const char *bytes, size_t len, void *out)
{
	str_add_n(out, bytes, len);
	return 0;
}

void
payload_add_normalized(struct str *out, const struct payload *p)
{
	const char *run = p->text, *at = run, *end = run + p->len, *literal;

	while ((literal = memchr(at, '"', (size_t)(end - at))) != NULL) {
		json_t *decoded;

		at = skip_string(literal, end);
		decoded = decode_escapes(literal, (size_t)(at - literal));
		if (!decoded)
			continue;
		payload_add(out, &(struct payload){.text = run, .len = (size_t)(literal - run)});
		if (json_dump_callback(decoded, on_dump, out, JSON_ENCODE_ANY) != 0)
			out->failed = true;
		json_decref(decoded);
		run = at;
	}
	payload_add(out, &(struct payload){.text = run, .len = (size_t)(end - run)});
}

void
payload_add_envelope(struct str *out, const char *line, size_t len, const struct payload *p)
{
	size_t before = (size_t)(p->text - line);

	str_add_n(out, line, before);
	str_add(out, "null");
	str_add_n(out, p->text + p->len, len - before - p->len);
}

json_t *
payload_parse_request(const char *line, size_t len)
{
	struct payload params, data;
	struct str envelope = {0};
	json_t *request = NULL;
	const char *method;

	if (!payload_find(line, len, "params", &params) ||
	    !payload_find(params.text, params.len, "data", &data) ||
	    payload_check(&data) == PAYLOAD_INVALID)
		return NULL;
	payload_add_envelope(&envelope, line, len, &data);
	if (!str_failed(&envelope) &&
	    frame_json_depth(envelope.data, envelope.len, MSG_DEPTH_MAX) <= MSG_DEPTH_MAX)
		request = jsonparse(envelope.data, envelope.len, JSON_REJECT_DUPLICATES, NULL);
	str_free(&envelope);
	method = json_string_value(json_object_get(request, "method"));
	if (method && strcmp(method, "send") == 0 &&
	    json_object_set_new(
	        json_object_get(request, "params"), "data", json_stringn(data.text, data.len)) == 0)
		return request;
	json_decref(request);
	return NULL;
}
