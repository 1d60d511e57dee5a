/*
 * Adds what a script's #! line and text say to the classification of a command.
 */
#ifndef BROOD_CMDLINE_RUNTIMES_H
#define BROOD_CMDLINE_RUNTIMES_H

#include <stdbool.h>

/* The runtimes that a command may start, and that need variables of their own. */
struct runtimes {
	bool python; /* Python, a Python script, a shell, or a tool such as uv */
	/* A shell or wrapper probably starts Node.js. This must not be true of every shell, because
	 * executables that embed Node.js may fail on --require. */
	bool wrapped_node;
};

/* program: the real path of argv[0]. Returns 0 or -ENOMEM. */
int runtimes_find(char *const argv[], const char *program, struct runtimes *ret);

#endif
