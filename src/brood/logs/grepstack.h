/*
 * grepstack: adds the stack trace that a match of `brood logs --grep` belongs to, or that follows it.
 */
#ifndef BROOD_CLI_GREPSTACK_H
#define BROOD_CLI_GREPSTACK_H

#include <stddef.h>

struct logline;

/* Set print and arg; the rest starts as zero. */
struct grepstack {
	void (*print)(void *arg, const char *instance, const struct logline *line);
	void *arg;
	struct grepstack_stream *streams;
	size_t streams_len, streams_cap;
};

/* Takes every line in order, and prints those to be shown. The lines above a match get the match's time. */
void grepstack_feed(
    struct grepstack *g, const char *instance, const struct logline *line, bool is_match);
void grepstack_done(struct grepstack *g);

#endif
