/*
 * lineiter: splits text in memory into lines, without copying or changing it.
 *
 *	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);)
 *		use(l.text, l.len);
 *
 * A line ends at an LF or at the end of the text. A final LF does not start another line.
 */
#ifndef BROOD_LIB_UTIL_LINEITER_H
#define BROOD_LIB_UTIL_LINEITER_H

#include <stddef.h>

/* For a file with a NUL byte, as every file in UTF-16 or UTF-32 has. */
#define TEXT_NOT_UTF8 "is not UTF-8 text; save it as UTF-8"

struct line_iter {
	const char *text; /* the current line; not NUL-terminated */
	size_t len; /* without the LF, but with a CR before it */
	bool has_newline; /* false only for an unterminated last line */
	unsigned number; /* from 1 */
	const char *rest; /* what follows the current line and its LF */
	size_t rest_len;
};

/* Returns the length of the UTF-8 byte order mark that the text begins with, or 0. */
size_t text_mark_length(const char *text, size_t len);
/* Returns why a file cannot be split into lines, with the remedy, to follow its name in a message.
 * Returns NULL if it can. */
const char *text_find_fault(const char *text, size_t len);

/* The text must outlive the iterator. It may contain NUL bytes, and may be NULL if len is 0. */
struct line_iter line_iter_of(const char *text, size_t len);
struct line_iter line_iter_of_string(const char *text);
/* Like line_iter_of(), but skips a UTF-8 byte order mark. */
struct line_iter line_iter_of_file(const char *text, size_t len);
/* Advances to the next line. Returns false if there is none. */
bool line_iter_next(struct line_iter *l);

/* For a line that has to be cut after len bytes: returns how many of them to take, so that no UTF-8 character is
 * split. That is 0 only if len is. */
size_t line_whole_characters(const char *bytes, size_t len);

#endif
