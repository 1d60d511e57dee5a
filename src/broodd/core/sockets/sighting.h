/*
 * sighting: a worker that was seen to serve is replaced only by one that is seen to serve.
 *
 * Where workers share a socket, the master cannot connect to one of them alone, and the signs of readiness prove
 * little: gunicorn listens and sends READY=1 before it loads the app. So the old and the new worker get the same
 * test, PROBE_SHARED, which ends once it sees the worker accept connections. If the old one passes, the new one
 * is not ready until it passes too, and fails at ready_timeout. Otherwise the gate decides as for a first start.
 */
#ifndef BROOD_CORE_SIGHTING_H
#define BROOD_CORE_SIGHTING_H

struct event;
struct worker;

/* Returns true if w is starting, and must be seen to accept connections before it is ready. */
bool sighting_is_required(const struct worker *w);
/* Returns true if a sighting of w would still make a difference, whether w is the old or the new worker. */
bool sighting_is_wanted(const struct worker *w);
/* Tests a worker that is about to be replaced, unless its slot already has the evidence. old may be NULL. */
void sighting_test_old(struct worker *old);
/* Tests a starting worker if that is required, once it has all its addresses.
 * A test that is under way checks again at once. */
void sighting_test_new(struct worker *w);
/* Logs that a replacement is about to become ready although it was not seen to accept, if that is so. */
void sighting_note_assumption(struct worker *w);
/* EVENT_PROBED with PROBE_SHARED. Returns the starting worker that the gate must reconsider, or NULL. */
struct worker *sighting_on_result(struct worker *w, const struct event *ev);

#endif
