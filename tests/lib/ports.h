/*
 * ports: TCP ports for tests. Tests that run at the same time tell each other by directories which
 * ones they have: $TMPDIR/brood-ports-UID/PORT.
 */
#ifndef PORTS_H
#define PORTS_H

/* Returns true if no process listens on the port, on any address of either family. */
bool port_is_free(int port);

/* Claims a port that no other test has, and that can be bound even without SO_REUSEADDR. Returns it, or 0
 * with a message on stderr. */
int port_claim(void);

/* Lets other tests have a claimed port. */
void port_release(int port);

#endif
