/*
 * details: the lines below the table of `brood top`, which say what is wrong with the selected row.
 * Knows no terminal.
 */
#ifndef BROOD_TOP_DETAILS_H
#define BROOD_TOP_DETAILS_H

#include "brood-top/model.h"
#include "lib/util/str.h"

/* Both are lines that end in a newline, and are not escaped. Start with all zeros. */
struct top_details {
	struct str cause; /* the most important line first */
	struct str log; /* the newest line last */
};

/* Asks the row's master, and replaces the contents of d. row may be NULL. */
void top_details_take(struct top_details *d, const struct top_row *row);
void top_details_done(struct top_details *d);

#endif
