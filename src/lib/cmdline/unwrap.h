/*
 * unwrap: whether a command is Node, and whether it is Node by the wrong end.
 *
 * A worker of Node's cluster is the process that finds NODE_UNIQUE_ID in its environment and takes it
 * out. npm, nodemon and their like are Node programs that start the app as a child: they take the
 * worker's place, do not listen, and the app that they start is nobody's worker. Such a command is
 * followed to the one that it comes to in the end.
 */
#ifndef BROOD_WRAPPER_UNWRAP_H
#define BROOD_WRAPPER_UNWRAP_H

#include <stdbool.h>

#include "lib/cmdline/trail.h"

struct str;

enum follow {
	FOLLOW_OTHER, /* something else */
	FOLLOW_NODE, /* the process that is started is Node and runs the app */
	FOLLOW_WRAPPER, /* it is Node and would start the app as a child */
};

/* t: what is given of it. argv as configured; program: the real path of argv[0]; NULL: it is not
 * known, and argv[0] is believed. For WRAPPER the trail says the rest; t->words is the last that
 * could be made of it, and the command to write instead unless the trail is lost. Ask
 * trail_failed(); trail_done(). */
enum follow follow(struct trail *t, char *const argv[], const char *program);
/* The command to write instead, quoted for the key "command", and behind it in parentheses what else
 * has to be done; nothing if the trail is lost. */
void follow_write_line(const struct trail *t, struct str *ret);

/* Returns true if the command is Node.js, or a script whose #! line runs it. program: its real path, or NULL if
 * that is not known. The options in that line are appended to `options`, which may be NULL. */
bool follow_runs_node(
    const struct files *files, const char *command, const char *program, struct str *options);
/* Returns true if a program of that name or path is a wrapper such as npm. Another program may have
 * the same name. */
bool follow_is_wrapper(const char *program);

#endif
