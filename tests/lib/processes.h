/*
 * processes: what runs below a process, as /proc tells it.
 */
#ifndef PROCESSES_H
#define PROCESSES_H

#include <stddef.h>

typedef void process_fn(const char *pid, void *arg);

/* Calls fn for each process below the process root, but not for the caller. */
void processes_below(const char *root, process_fn *fn, void *arg);

/*
 * Returns true if a test left the process behind: it runs, and is neither a subshell of the test's
 * own shell (pid shell) nor a small tool that a shell starts for a moment. Then `command` holds its
 * command line, with spaces between the arguments.
 */
bool process_is_left(const char *pid, const char *shell, char *command, size_t size);

#endif
