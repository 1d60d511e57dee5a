/*
 * colour: see the header.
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

void
colour_add(struct str *out, const char *text, size_t len, bool keep)
{
	const char *end = text + len, *from = text, *at = text;
	bool any = false;
	size_t n;

	while ((at = memchr(at, '\033', (size_t)(end - at)))) {
		n = colour_length(at, (size_t)(end - at));
		if (n > 0) {
			str_add_escaped(out, from, (size_t)(at - from));
			if (keep)
				str_add_n(out, at, n);
			from = at + n;
			any = true;
		}
		at += n > 0 ? n : 1;
	}
	str_add_escaped(out, from, (size_t)(end - from));
	if (any && keep)
		str_add(out, "\033[0m");
}
