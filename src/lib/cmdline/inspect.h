/*
 * inspect: Node's options for its inspector, which each worker needs on a port of its own.
 */
#ifndef BROOD_WRAPPER_INSPECT_H
#define BROOD_WRAPPER_INSPECT_H

#include <stddef.h>

struct inspect {
	bool given; /* some option asks for the inspector, or names its port */
	char host[64]; /* "" = Node's default, 127.0.0.1 */
	unsigned port; /* 0 = any */
	/* The word of argv behind which --inspect-port=N overrides the port; 0: no word of argv has to do
	 * with it, and NODE_OPTIONS is the place. */
	size_t last;
};

/* node_options: the value of NODE_OPTIONS, or NULL. argv: the command. Words after the name of a
 * script are ignored, since they belong to the script. */
void inspect_read(const char *node_options, char *const argv[], struct inspect *ret);
/* The port for a worker: `port` for slot 0, the next for slot 1, and so on. round: how many times the
 * answer was in use; each adds `slots`, so that a worker and its successor do not meet. */
unsigned inspect_port(unsigned port, unsigned slot, unsigned slots, unsigned round);

#endif
