/*
 * blank: blanks around names and values in files that people write. Besides those of ASCII there are
 * the ones that web pages and word processors leave behind, such as the no-break space: nobody sees
 * them, so they end a value just as an ordinary blank does.
 */
#ifndef BROOD_BASE_BLANK_H
#define BROOD_BASE_BLANK_H

#include <stddef.h>

/* Length of the blank outside ASCII that text begins with, or 0. */
size_t blank_odd(const char *text, const char *end);
/* Where the blanks at text end: behind tabs, too, but not behind a "\n". */
const char *blank_skip(const char *text, const char *end);
/* The end of text without the blanks before it. */
const char *blank_trim(const char *text, const char *end);

#endif
