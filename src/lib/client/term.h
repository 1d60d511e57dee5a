/*
 * term: what the terminal can do, colour by meaning, and foreign text, which is escaped here.
 */
#ifndef BROOD_CLI_TERM_H
#define BROOD_CLI_TERM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

struct str;

enum term_color_mode { TERM_COLOR_AUTO, TERM_COLOR_ALWAYS, TERM_COLOR_NEVER };

enum tint { TINT_NONE, TINT_GOOD, TINT_WARN, TINT_BAD, TINT_DIM, TINT_BOLD, TINT_MAX };

struct term {
	bool color; /* on stdout */
	bool color_err; /* on stderr */
	bool live; /* stdout is a terminal that can move its cursor */
	unsigned width, height; /* 80 x 24 where unknown */
	unsigned err_width, err_height; /* of stderr; 0 unless it is a terminal */
};

void term_init(struct term *t, enum term_color_mode mode);

/* Sets the locale of characters to the user's, at the first call. This takes a tenth of the time of `brood ls`,
 * so it is called only where a text is not plain ASCII. */
void term_use_locale(void);

/* Escape sequences, "" without colour. */
const char *term_on(bool color, enum tint tint);
const char *term_off(bool color);
/* One of six colours that stays the same for a name: prefixes of log lines. */
const char *term_on_name(bool color, const char *name, int slot);

/* Writes text escaped; the newline is the caller's. */
void term_put(FILE *f, const char *text);
void term_put_n(FILE *f, const char *text, size_t len);
/* The same with every line of a text of several lines after the prefix. */
void term_put_lines(FILE *f, const char *prefix, const char *text);
/* Gives the length and the width of the first character of a text that is not empty. Returns false if the user's
 * locale cannot show it; its width is then 1. */
bool term_measure(const char *text, size_t len, size_t *ret_len, size_t *ret_width);
/* Escaped, in quotes of no kind, cut to width columns: for a line that must not wrap. */
void term_add_cut(struct str *out, const char *text, size_t width);

/* Appends text, escaped, and tinted if color is set. */
void term_add(struct str *out, bool color, enum tint tint, const char *text);
/* Appends line and a newline, breaking it at spaces to fit width columns; 0 means no limit. line must be
 * escaped already, and may contain colors. Continuation lines start with indent. A word that is too long
 * stays whole, so that a path can still be copied, and so does a `quoted command` that fits on a line.
 * Returns the number of terminal rows that the result takes. */
size_t term_add_wrapped(struct str *out, const char *line, unsigned width, const char *indent);
/* Prints such a line to stdout and frees it. Only a terminal gets it wrapped, so that grep sees whole
 * lines. Returns the number of rows. */
size_t term_print_line(const struct term *t, struct str *line, const char *indent);
/* The same for a formatted text, which is escaped here. */
size_t term_printf(const struct term *t, const char *indent, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns the word that people see for a state that the protocol names. */
const char *term_state_label(const char *state);
/* What a state of an app, a slot or a worker means. */
enum tint term_state_tint(const char *state);

#endif
