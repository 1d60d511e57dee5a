/*
 * json: see the header. Keys are literals of this room, so jansson need not look at them again;
 * values are looked at, since some of them were cut.
 */
#include "broodd/api/json.h"

#include <string.h>

#include "lib/util/clock.h"
#include "lib/proto/jsontext.h"
#include "lib/proto/msg.h"

void
json_put(json_t *object, const char *key, json_t *value)
{
	(void)json_object_set_new_nocheck(object, key, value);
}

void
json_put_text(json_t *object, const char *key, const char *text)
{
	json_put(object, key, json_shown(text));
}

void
json_put_count(json_t *object, const char *key, uint64_t n)
{
	json_put(object, key, json_integer(n > INT64_MAX ? INT64_MAX : (json_int_t)n));
}

json_t *
json_wall_time(uint64_t wall_ms)
{
	char buf[25];

	clock_format_wall(wall_ms, buf);
	return json_string_nocheck(buf);
}

json_t *
json_plain_number(double value)
{
	const double exact = 9007199254740992.0;

	if (value >= -exact && value <= exact && value == (double)(json_int_t)value)
		return json_integer((json_int_t)value);
	return json_real(value);
}

static void
write_key(struct str *out, const char *key)
{
	char last = out->len > 0 ? out->data[out->len - 1] : '{';

	if (last != '{' && last != '[')
		str_add_char(out, ',');
	if (key == NULL)
		return;
	str_add_char(out, '"');
	str_add(out, key);
	str_add_n(out, "\":", 2);
}

void
json_write_open(struct str *out, const char *key, char bracket)
{
	write_key(out, key);
	str_add_char(out, bracket);
}

void
json_write_close(struct str *out, char bracket)
{
	str_add_char(out, bracket);
}

void
json_write_text(struct str *out, const char *key, const char *text)
{
	size_t len = strlen(text);
	struct str shown = {0};

	write_key(out, key);
	if (utf8_is_valid(text, len)) {
		json_text_add_string(out, text, len);
		return;
	}
	str_add_escaped(&shown, text, len);
	json_text_add_string(out, str_text(&shown), shown.len);
	str_free(&shown);
}

void
json_write_count(struct str *out, const char *key, uint64_t n)
{
	write_key(out, key);
	str_add_integer(out, n > INT64_MAX ? INT64_MAX : (long long)n);
}

void
json_write_true(struct str *out, const char *key)
{
	write_key(out, key);
	str_add_n(out, "true", 4);
}

void
json_write_value(struct str *out, const char *key, json_t *value)
{
	write_key(out, key);
	rpc_add_value(out, value);
	json_decref(value);
}

void
json_write_members(struct str *out, json_t *object)
{
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
	{
		write_key(out, key);
		rpc_add_value(out, value);
	}
	json_decref(object);
}
