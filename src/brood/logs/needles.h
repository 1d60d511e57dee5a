/*
 * needles: the plain texts of which every match of a regular expression contains one. Looking for those is many
 * times faster than regexec(), and works on a whole block of a log file.
 */
#ifndef BROOD_LOGS_NEEDLES_H
#define BROOD_LOGS_NEEDLES_H

#include <stddef.h>

#define NEEDLES_MAX      8
#define NEEDLE_BYTES_MAX 32

/* All zeros means that nothing is known, so any text may match. */
struct needles {
	size_t len;
	char items[NEEDLES_MAX][NEEDLE_BYTES_MAX + 1];
};

/* Takes the longest plain text from each alternative of a pattern that regcomp() accepts with REG_EXTENDED. No
 * needle has a character that JSON escapes, so they apply to both forms of a log file. */
struct needles needles_of_pattern(const char *pattern);
/* Returns false only if no part of the text can match the pattern. */
bool needles_may_match(const struct needles *n, const char *text);

#endif
