/*
 * colour: escapes the output of workers. Colours are kept for a terminal and removed for other
 * readers. Other escape sequences, which move the cursor or erase, are always removed. Any remaining
 * byte that could control a terminal or forge a line is escaped.
 */
#ifndef BROOD_BASE_COLOUR_H
#define BROOD_BASE_COLOUR_H

#include <stddef.h>

struct str;

/* Appends text as str_add_escaped() does, but without escape sequences. With `keep`, colors
 * (ESC [ numbers m) stay, and are reset at the end of the text. */
void colour_add(struct str *out, const char *text, size_t len, bool keep);

/* Returns the length of the colour sequence that begins at text, or 0 if none does. */
size_t colour_length(const char *text, size_t len);

/* Returns the length of the escape sequence of any kind that begins at text, or 0 if none does or if it is
 * incomplete. */
size_t colour_escape_length(const char *text, size_t len);

#endif
