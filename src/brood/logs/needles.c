/*
 * needles: any part of a pattern that is not plainly a character just ends the current needle. So a construct that
 * this file does not know makes a search slower, but never changes its result.
 */
#include "brood/logs/needles.h"

#include <string.h>

#define SPECIAL "^.[$()|*+?{\\"

/* Returns the end of the bracket expression that begins at `at`. */
static const char *
skip_brackets(const char *at)
{
	at += 1 + (at[1] == '^');
	for (at += *at == ']'; *at && *at != ']'; at++) {
		const char closing[] = {at[1], ']', '\0'};
		const char *end =
		    *at == '[' && at[1] && strchr(":.=", at[1]) ? strstr(at + 2, closing) : NULL;

		if (end)
			at = end + 1;
	}
	return at + (*at != '\0');
}

/* Returns the end of the group, bracket expression, interval, escape or character that begins at `at`. */
static const char *
skip_atom(const char *at)
{
	int depth = 0;

	do {
		depth += (*at == '(') - (*at == ')');
		if (*at == '[')
			at = skip_brackets(at);
		else if (*at == '{')
			at += strcspn(at, "}") + (strchr(at, '}') != NULL);
		else
			at += 1 + (*at == '\\' && at[1]);
	} while (*at && depth > 0);
	while ((*at & 0xc0) == 0x80) /* the rest of a UTF-8 character */
		at++;
	return at;
}

/* Returns where the text of an atom begins, or NULL if it stands for something other than itself. */
static const char *
find_plain_text(const char *atom)
{
	bool is_escaped = *atom == '\\' && atom[1] && strchr(SPECIAL, atom[1]);
	const char *text = atom + is_escaped;

	if (!is_escaped && strchr(SPECIAL, *atom))
		return NULL;
	return (unsigned char)*text < ' ' || strchr("\"\\", *text) ? NULL : text;
}

/* Sets the needle of the alternative that begins at `at`, and returns the end of that alternative. */
static const char *
read_alternative(const char *at, char needle[NEEDLE_BYTES_MAX + 1])
{
	char run[NEEDLE_BYTES_MAX];
	size_t run_len = 0;

	while (*at && *at != '|') {
		const char *text = find_plain_text(at), *end = skip_atom(at);
		size_t len = text ? (size_t)(end - text) : 0;
		bool may_repeat = *end && strchr("*+?{", *end);

		at = end;
		if (!text || may_repeat || run_len + len > sizeof(run)) {
			run_len = 0;
			continue;
		}
		memcpy(run + run_len, text, len);
		run_len += len;
		if (run_len > strlen(needle)) {
			memcpy(needle, run, run_len);
			needle[run_len] = '\0';
		}
	}
	return at;
}

struct needles
needles_of_pattern(const char *pattern)
{
	struct needles n = {0};

	while (n.len < NEEDLES_MAX) {
		pattern = read_alternative(pattern, n.items[n.len]);
		if (!*n.items[n.len++])
			break;
		if (!*pattern++)
			return n;
	}
	return (struct needles){0};
}

/* Like strstr(), but it looks next for the byte that has just been missing. So it soon settles on a byte that is
 * rare in this text, and strchr() skips the rest. */
static bool
contains(const char *text, const char *needle)
{
	size_t len = strlen(needle), rare = 0;

	for (; strnlen(text, len) == len; text++) {
		text = strchr(text + rare, needle[rare]);
		if (!text)
			return false;
		text -= rare;
		for (rare = 0; rare < len && text[rare] == needle[rare];)
			rare++;
		if (rare == len)
			return true;
	}
	return false;
}

bool
needles_may_match(const struct needles *n, const char *text)
{
	for (size_t i = 0; i < n->len; i++)
		if (contains(text, n->items[i]))
			return true;
	return n->len == 0;
}
