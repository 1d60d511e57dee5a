/*
 * screenline: works out what a terminal would show for one line of output. Programs that draw spinners and
 * progress bars overwrite the line many times before they end it. These functions do not make text safe to
 * show; colour_add() does that afterward.
 */
#ifndef BROOD_OUTPUT_SCREENLINE_H
#define BROOD_OUTPUT_SCREENLINE_H

#include <stddef.h>

struct str;

/* A struct that is all zero is an empty line. */
struct screenline {
	bool has_text; /* something is visible, not just colors */
	bool clears_screen; /* the line moves the cursor to the top, or erases the screen */
};

/* Replaces the content of out with the last state of the line: its text and colors, without what was
 * overwritten or erased, and without other escape sequences and bells. The caller checks str_failed(out). */
struct screenline screenline_render(struct str *out, const char *line, size_t len);

/* Returns the length of an unfinished line without a UTF-8 character or an escape sequence that is still
 * incomplete, and without a final carriage return. */
size_t screenline_complete_length(const char *line, size_t len);

#endif
