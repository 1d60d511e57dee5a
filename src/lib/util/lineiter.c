/*
 * lineiter: finds line boundaries.
 */
#include "lib/util/lineiter.h"

#include <string.h>

const char *
text_find_fault(const char *text, size_t len)
{
	if (memchr(text, '\0', len))
		return TEXT_NOT_UTF8;
	if (memchr(text, '\r', len) && !memchr(text, '\n', len))
		return "has CR-only line endings; save it with LF or CRLF";
	return NULL;
}

struct line_iter
line_iter_of(const char *text, size_t len)
{
	return (struct line_iter){.rest = text, .rest_len = len};
}

struct line_iter
line_iter_of_string(const char *text)
{
	return line_iter_of(text, strlen(text));
}

size_t
text_mark_length(const char *text, size_t len)
{
	return len >= 3 && memcmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
}

struct line_iter
line_iter_of_file(const char *text, size_t len)
{
	size_t mark = text_mark_length(text, len);

	return line_iter_of(mark > 0 ? text + mark : text, len - mark);
}

bool
line_iter_next(struct line_iter *l)
{
	const char *newline;

	if (l->rest_len == 0)
		return false;
	newline = memchr(l->rest, '\n', l->rest_len);
	l->text = l->rest;
	l->len = newline ? (size_t)(newline - l->text) : l->rest_len;
	l->has_newline = newline != NULL;
	l->number++;
	l->rest += l->len + l->has_newline;
	l->rest_len -= l->len + l->has_newline;
	return true;
}

size_t
line_whole_characters(const char *bytes, size_t len)
{
	for (size_t back = 1; back <= 3 && back < len; back++) {
		unsigned char c = (unsigned char)bytes[len - back];

		if (c < 0x80)
			break;
		if (c >= 0xC0)
			return back < (c >= 0xF0 ? 4u : c >= 0xE0 ? 3u : 2u) ? len - back : len;
	}
	return len;
}
