/*
 * pause: stops workers for a moment, so that another one on their socket gets a test connection. The master has one
 * pause at a time.
 */
#ifndef BROOD_PROBE_PAUSE_H
#define BROOD_PROBE_PAUSE_H

#define PAUSE_MAX_US   (UINT64_C(80) * 1000)
#define PAUSE_EVERY_US (UINT64_C(1000) * 1000) /* the least time between the pauses of a test */

struct listener;
struct loop;
struct worker;

typedef bool (*pause_filter)(const struct worker *other, const struct listener *ls);

/* Pauses the other workers of w's app that pass the filter; if ls is steered, only those that are draining on
 * w's socket. The caller must call pause_end() within PAUSE_MAX_US.
 * Returns 1 if all of them have stopped, 0 if some have not, or -EBUSY if nobody was paused, because another pause
 * is under way or connections are queued at ls. */
int pause_begin(
    struct loop *l, const struct worker *w, const struct listener *ls, pause_filter filter);
/* Ends the pause and clears *has_paused, if that is set. */
void pause_end(struct loop *l, bool *has_paused);

#endif
