/*
 * screenline: a terminal of one line. It does not track columns: text that is written from the first column
 * replaces the whole line.
 */
#include "broodd/output/screenline.h"

#include <string.h>

#include "lib/util/colour.h"
#include "lib/util/str.h"

#define UTF8_MAX_BYTES 4

struct renderer {
	struct str *out;
	struct screenline result;
	size_t stale; /* bytes of out that the next text overwrites */
	size_t plain; /* bytes at the end of out that a backspace may delete */
};

static bool
is_continuation(char c)
{
	return ((unsigned char)c & 0xC0) == 0x80;
}

static bool
is_one_of(const char *sequence, size_t len, const char *const *list)
{
	for (; *list; list++)
		if (strlen(*list) == len && memcmp(sequence, *list, len) == 0)
			return true;
	return false;
}

static void
return_carriage(struct renderer *r)
{
	r->stale = r->result.has_text ? r->out->len : 0;
	r->plain = 0;
}

static void
erase_stale(struct renderer *r)
{
	if (r->stale == 0)
		return;
	str_consume(r->out, r->stale);
	r->stale = 0;
	r->result.has_text = false;
}

static void
delete_character(struct renderer *r)
{
	while (r->plain > 0) {
		char deleted = r->out->data[--r->out->len];

		r->out->data[r->out->len] = '\0';
		r->plain--;
		if (!is_continuation(deleted))
			break;
	}
}

static void
apply_sequence(struct renderer *r, const char *sequence, size_t len)
{
	static const char *const to_first_column[] = {"\033[G", "\033[0G", "\033[1G", NULL};
	static const char *const erase_right[] = {"\033[K", "\033[0K", "\033[J", "\033[0J", NULL};
	static const char *const erase_line[] = {"\033[2K", NULL};
	static const char *const clear_screen[] = {"\033[H", "\033[1;1H", "\033[2J", "\033c", NULL};

	if (colour_length(sequence, len) > 0) {
		str_add_n(r->out, sequence, len);
		r->plain = 0;
	} else if (is_one_of(sequence, len, to_first_column)) {
		return_carriage(r);
	} else if (is_one_of(sequence, len, erase_right)) {
		erase_stale(r);
	} else if (is_one_of(sequence, len, erase_line)) {
		return_carriage(r);
		erase_stale(r);
	} else if (is_one_of(sequence, len, clear_screen)) {
		r->result.clears_screen = true;
	}
}

struct screenline
screenline_render(struct str *out, const char *line, size_t len)
{
	struct renderer r = {.out = out};
	size_t at = 0;

	str_reset(out);
	while (at < len && !str_failed(out)) {
		size_t n = colour_escape_length(line + at, len - at);

		if (n > 0) {
			apply_sequence(&r, line + at, n);
		} else if (line[at] == '\r') {
			return_carriage(&r);
		} else if (line[at] == '\b') {
			delete_character(&r);
		} else if (line[at] != '\a') {
			erase_stale(&r);
			str_add_char(out, line[at]);
			r.plain++;
			r.result.has_text = true;
		}
		at += n > 0 ? n : 1;
	}
	return r.result;
}

size_t
screenline_complete_length(const char *line, size_t len)
{
	const char *escape = memrchr(line, '\033', len);
	size_t last;

	if (escape && colour_escape_length(escape, len - (size_t)(escape - line)) == 0)
		len = (size_t)(escape - line);
	if (len == 0)
		return 0;
	last = len - 1;
	while (last > 0 && len - last < UTF8_MAX_BYTES && is_continuation(line[last]))
		last--;
	return line[last] == '\r' || utf8_sequence(line + last, len - last) == 0 ? last : len;
}
