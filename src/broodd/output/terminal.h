/*
 * terminal: the pseudo-terminal of a worker with `terminal = yes`. The master reads its end like a pipe.
 *
 * It is not made the worker's controlling terminal. The kernel would then send SIGHUP to the worker's
 * children when a wrapper exits, before they have had their stop signal; lib/spawn keeps bash from making it one.
 * So the master sends the signals for Ctrl-C and for a new size itself, unless a process has started a session
 * of its own and taken control of the terminal.
 */
#ifndef BROOD_OUTPUT_TERMINAL_H
#define BROOD_OUTPUT_TERMINAL_H

#include <stddef.h>

/* ends[0] is the master's and does not block; ends[1] is the worker's. Returns 0 or a negative errno. The
 * caller closes the ends that are not -1 in either case. */
int terminal_open(int ends[2]);
/* Types as much of data as fits, and returns how much that was; a key such as Ctrl-C may take a call of its
 * own. *ret_signal is what the caller has to send to the worker's process group, or 0. */
size_t terminal_type(int fd, const char *data, size_t len, int *ret_signal);
/* Returns the signal that the caller has to send, or 0. */
int terminal_resize(int fd, unsigned short rows, unsigned short columns);

#endif
