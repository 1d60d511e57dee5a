/*
 * conflines: goes through configuration text as it is written, comments included. Nothing is
 * expanded, checked or included. Only lib/conf uses it.
 *
 *	for (struct conf_lines l = conf_lines_of(text); conf_lines_next(&l);)
 *		use(l.section, l.key, l.value);
 *
 * The loop has to run to its end, which frees the iterator.
 */
#ifndef BROOD_LIB_CONF_CONFLINES_H
#define BROOD_LIB_CONF_CONFLINES_H

#include "lib/util/lineiter.h"
#include "lib/util/str.h"

struct conf_lines {
	struct line_iter line;
	const char *section; /* "app:web"; "" before the first header */
	const char *key, *value; /* both "" unless the line is an entry */
	bool is_header;
	bool failed; /* out of memory; stays set */
	struct str own_section, own_key, own_value;
};

struct conf_lines conf_lines_of(const char *text);
bool conf_lines_next(struct conf_lines *l);

#endif
