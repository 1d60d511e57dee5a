/*
 * wrappers: what starts an app of Node as a child of itself: which words of its command line are its
 * own, and which are the app's.
 */
#ifndef BROOD_WRAPPER_WRAPPERS_H
#define BROOD_WRAPPER_WRAPPERS_H

#include <stdbool.h>

#include "lib/cmdline/run.h"
#include "lib/cmdline/trail.h"

struct wrapper {
	const char *name; /* of the command, of its script without .js, or of its package */
	enum step (*step)(struct trail *t, const struct wrapper *l, struct words *next);
	bool certain; /* no other program has that name */
	bool short_run; /* "yarn X" is "yarn run X" */
	const struct habits *habits; /* of what runs scripts of package.json */
};

const struct wrapper *wrapper_find(const char *name);
/* The wrapper whose script path is, as it was installed. A file of the app may have any name. */
const struct wrapper *wrapper_at(const char *path);
/* Returns true if the real path is a script of dotenvx or turbo. They start the app as a child too, but
 * a command cannot be rewritten without them, so they are never removed or refused. */
bool wrapper_is_launcher(const char *path);

#endif
