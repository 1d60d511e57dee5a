/*
 * ownport: makes a rollout wait for a port that the program opens without the master, as with `take = fds`.
 *
 * Such a worker counts as ready once it is idle (settle.h), but a server is also idle while it waits for its
 * database. Samples of its processes show whether it listens. They cannot tell a server's port from a
 * temporary one, so a missing port only delays readiness, until ready_timeout.
 */
#ifndef BROOD_CORE_OWNPORT_H
#define BROOD_CORE_OWNPORT_H

struct worker;

/* Returns true if only a sample can show whether the worker listens. */
bool ownport_is_possible(const struct worker *w);
/* Asks for a last sample of a worker that is about to be stopped for its replacement. w may be NULL. */
void ownport_sample(struct worker *w);
/* Decides about a starting worker that is idle and not listening. Returns true if it must not become
 * ready yet. Reports the beginning of the wait, and its timeout. */
bool ownport_holds_back(struct worker *w);

#endif
