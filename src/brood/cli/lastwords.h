/*
 * lastwords: prints the end of a dead worker's standard error so that its stack trace stays on the screen.
 */
#ifndef BROOD_CLI_LASTWORDS_H
#define BROOD_CLI_LASTWORDS_H

struct str;

/* Appends the lines of words, escaped, each after prefix and wrapped to width columns (0: no limit).
 * If they take more than rows_max rows (0: no limit), lines are replaced with "...": first from the middle
 * of the stack traces, then the oldest. The line that names the error, the last line and a few rows are
 * kept, however small rows_max is. */
void lastwords_add(
    struct str *out, const char *words, const char *prefix, unsigned width, unsigned rows_max);
/* The same for the last words and the last output, which gets a heading unless it is empty. */
void lastwords_add_both(struct str *out, const char *words, const char *output, const char *prefix,
    unsigned width, unsigned rows_max);

#endif
