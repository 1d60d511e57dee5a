/*
 * colour: recognizes the escape sequences of ECMA-48, and removes them from text.
 */
#include "lib/util/colour.h"

#include <string.h>

#include "lib/util/str.h"

size_t
colour_length(const char *text, size_t len)
{
	size_t n = 2;

	if (len < 3 || text[0] != '\033' || text[1] != '[')
		return 0;
	while (n < len && ((text[n] >= '0' && text[n] <= '9') || text[n] == ';' || text[n] == ':'))
		n++;
	return n < len && text[n] == 'm' ? n + 1 : 0;
}

/* A control string, such as a window title or the target of a link, ends with BEL or ESC \. */
static size_t
control_string_length(const char *text, size_t len)
{
	for (size_t n = 2; n < len; n++) {
		if (text[n] == '\a')
			return n + 1;
		if (text[n] == '\033')
			return n + 1 < len && text[n + 1] == '\\' ? n + 2 : 0;
	}
	return 0;
}

size_t
colour_escape_length(const char *text, size_t len)
{
	char first_final;
	size_t n;

	if (len < 2 || text[0] != '\033')
		return 0;
	if (text[1] != '\0' && strchr("]PX^_", text[1]))
		return control_string_length(text, len);
	/* After ESC [, digits and punctuation are parameters. After ESC alone, they end the sequence. */
	first_final = text[1] == '[' ? '@' : '0';
	n = text[1] == '[' ? 2 : 1;
	while (n < len && text[n] >= ' ' && text[n] < first_final)
		n++;
	return n < len && text[n] >= first_final && text[n] <= '~' ? n + 1 : 0;
}

void
colour_add(struct str *out, const char *text, size_t len, bool keep)
{
	const char *end = text + len, *from = text, *at = text;
	bool any = false;
	size_t n;

	while ((at = memchr(at, '\033', (size_t)(end - at)))) {
		n = colour_escape_length(at, (size_t)(end - at));
		if (n > 0) {
			str_add_escaped(out, from, (size_t)(at - from));
			from = at + n;
		}
		if (keep && colour_length(at, n) > 0) {
			str_add_n(out, at, n);
			any = true;
		}
		at += n > 0 ? n : 1;
	}
	str_add_escaped(out, from, (size_t)(end - from));
	if (any)
		str_add(out, "\033[0m");
}
