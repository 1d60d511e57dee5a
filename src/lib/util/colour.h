/*
 * colour: escapes the output of workers. Colours are kept for a terminal and removed for other
 * readers. All other bytes that could move a cursor or forge a line are escaped.
 */
#ifndef BROOD_BASE_COLOUR_H
#define BROOD_BASE_COLOUR_H

#include <stdbool.h>
#include <stddef.h>

struct str;

/* Appends text as str_add_escaped() does, but treats colours (ESC [ numbers m) differently: with
 * `keep` they stay, and are reset at the end of the text; without it they are removed. */
void colour_add(struct str *out, const char *text, size_t len, bool keep);

/* Returns the length of the colour sequence that begins at text, or 0 if none does. */
size_t colour_length(const char *text, size_t len);

#endif
