/*
 * lastlines: finds the last lines of one process in its app's ring buffer, for its exit record.
 *
 * Both functions append up to n escaped lines, each with a newline. If there are more, repeats of the last access
 * line are dropped first. If there is room, the last four access lines are kept, and count as one. Then stack
 * traces are abridged, because most languages name the error above the frames.
 */
#ifndef BROOD_OUTPUT_LASTLINES_H
#define BROOD_OUTPUT_LASTLINES_H

#include <stddef.h>
#include <sys/types.h>

struct line_ring;
struct str;

/* The last words: from standard error, or from standard output if there are none. */
void lastlines_add_words(struct str *out, const struct line_ring *ring, pid_t pid, size_t n);
/* The lines written to standard output after the last words. */
void lastlines_add_output(struct str *out, const struct line_ring *ring, pid_t pid, size_t n);

#endif
