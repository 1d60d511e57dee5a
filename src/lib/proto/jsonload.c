/*
 * jsonload: see the header. jansson takes a text apart byte by byte, with several function calls for each. The
 * parser here knows what is common in the answers of a master: no blanks, no escapes, short keys. It leaves any
 * other text to jansson, which then also finds the errors.
 */
#include "lib/proto/jsonload.h"

#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX  32
#define KEY_MAX    64
#define DIGITS_MAX 18 /* a number of so many digits is a json_int_t */

/* The last byte of the text is '}', so what is no end of a value can be read at `at`. */
struct input {
	const char *at, *end;
	unsigned depth;
};

static bool
take(struct input *in, char c)
{
	if (in->at == in->end || *in->at != c)
		return false;
	in->at++;
	return true;
}

static bool
take_word(struct input *in, const char *word)
{
	size_t len = strlen(word);

	if ((size_t)(in->end - in->at) < len || memcmp(in->at, word, len) != 0)
		return false;
	in->at += len;
	return true;
}

/* Finds what is between two quotes. */
static bool
take_string(struct input *in, const char **ret, size_t *ret_len)
{
	if (!take(in, '"'))
		return false;
	*ret = in->at;
	while (
	    in->at < in->end && *in->at != '"' && *in->at != '\\' && (unsigned char)*in->at >= ' ')
		in->at++;
	*ret_len = (size_t)(in->at - *ret);
	return take(in, '"');
}

static json_t *
load_string(struct input *in)
{
	const char *text;
	size_t len;

	return take_string(in, &text, &len) ? json_stringn(text, len) : NULL;
}

static bool
is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* begin: where the number begins; in->at: at its point or exponent. */
static json_t *
load_real(struct input *in, const char *begin)
{
	char *end;
	double value;

	if (*in->at == '.' && !is_digit(in->at[1]))
		return NULL;
	value = strtod(begin, &end);
	in->at = end;
	return is_digit(end[-1]) && isfinite(value) ? json_real(value) : NULL;
}

static json_t *
load_number(struct input *in)
{
	const char *begin = in->at, *digits;
	bool negative = take(in, '-');
	json_int_t value = 0;

	for (digits = in->at; in->at < in->end && is_digit(*in->at); in->at++) {
		if (in->at - digits == DIGITS_MAX)
			return NULL;
		value = value * 10 + (*in->at - '0');
	}
	if (in->at == digits || in->at == in->end || (*digits == '0' && in->at > digits + 1))
		return NULL;
	if (*in->at == '.' || *in->at == 'e' || *in->at == 'E')
		return load_real(in, begin);
	return json_integer(negative ? -value : value);
}

static json_t *load_value(struct input *in);

static bool
load_member(struct input *in, json_t *object)
{
	size_t size = json_object_size(object), len;
	char key[KEY_MAX];
	const char *text;

	if (!take_string(in, &text, &len) || len >= sizeof(key) || !take(in, ':'))
		return false;
	memcpy(key, text, len);
	key[len] = '\0';
	return json_object_set_new(object, key, load_value(in)) == 0 &&
	       json_object_size(object) == size + 1;
}

static bool
load_element(struct input *in, json_t *array)
{
	return json_array_append_new(array, load_value(in)) == 0;
}

/* Loads what is in brackets that end with close into v, which is returned. */
static json_t *
load_all(struct input *in, json_t *v, char close, bool (*load_one)(struct input *in, json_t *v))
{
	bool ok = in->depth++ < DEPTH_MAX;

	in->at++;
	if (ok && !take(in, close)) {
		do
			ok = load_one(in, v);
		while (ok && take(in, ','));
		ok = ok && take(in, close);
	}
	in->depth--;
	if (ok)
		return v;
	json_decref(v);
	return NULL;
}

static json_t *
load_value(struct input *in)
{
	switch (in->at < in->end ? *in->at : '\0') {
	case '{':
		return load_all(in, json_object(), '}', load_member);
	case '[':
		return load_all(in, json_array(), ']', load_element);
	case '"':
		return load_string(in);
	case 't':
		return take_word(in, "true") ? json_true() : NULL;
	case 'f':
		return take_word(in, "false") ? json_false() : NULL;
	case 'n':
		return take_word(in, "null") ? json_null() : NULL;
	default:
		return load_number(in);
	}
}

json_t *
json_load_object(const char *text, size_t len)
{
	struct input in = {.at = text, .end = text + len};
	json_t *v = len > 1 && *text == '{' && text[len - 1] == '}' ? load_value(&in) : NULL;

	if (v && in.at == in.end)
		return v;
	json_decref(v);
	v = json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL);
	if (json_is_object(v))
		return v;
	json_decref(v);
	return NULL;
}
