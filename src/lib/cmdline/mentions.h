/*
 * mentions: finds out whether a command looks after an environment variable itself.
 *
 * A start script may preload an allocator only if LD_PRELOAD is unset, and Node.js ignores
 * NODE_OPTIONS in an --env-file if the variable is already set. A value from brood would silently
 * displace the user's.
 */
#ifndef BROOD_CMDLINE_MENTIONS_H
#define BROOD_CMDLINE_MENTIONS_H

struct mentions_command {
	char *const *argv; /* not empty */
	const char *inner; /* the command line that a wrapper such as npm runs, or "" */
	const char *directory; /* in which it starts */
	const char *path_list; /* its PATH */
};

/* Returns true if the name occurs in the command, in a shell or npm script that it runs or sources,
 * or in an environment file of Node.js or dotenvx. Comments, and assignments that keep the old value,
 * do not count. A script or file that cannot be read does, and so does a lack of memory. The shell's
 * syntax is not parsed, so the search follows only paths that are spelled out. In an npm script, a
 * missing environment file does not count. If its name has a variable, the .env* files are searched, and
 * so are those that may match. For NODE_OPTIONS, "nodeOptions" in the file of Node.js's --config-file
 * counts too, if that file can be read. */
bool mentions_variable(const struct mentions_command *command, const char *name);

#endif
