/*
 * sectiondiff: what differs between two configurations outside their apps.
 */
#ifndef BROOD_CONF_SECTIONDIFF_H
#define BROOD_CONF_SECTIONDIFF_H

#include "lib/util/words.h"

struct conf;

enum section_action { SECTION_ADDED, SECTION_CHANGED, SECTION_REMOVED, SECTION_ACTION_MAX };

struct section_change {
	const char *section; /* "master", "http" or "hook:NAME" */
	enum section_action action;
	struct words keys; /* SECTION_CHANGED: their names */
	struct words fixed_keys; /* those among them that a running master cannot apply */
};

/* The change lasts only for the call. */
typedef void (*section_change_fn)(void *arg, const struct section_change *change);

/* Calls fn for each of [master], [http] and the hooks that differs. */
void conf_diff_sections(
    const struct conf *before, const struct conf *after, section_change_fn fn, void *arg);

#endif
