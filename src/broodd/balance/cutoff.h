/*
 * cutoff: makes a known server finish its requests and accept no more.
 *
 * All workers share a UNIX socket, so a draining one keeps accepting, and under load it is never
 * idle. That does no harm to a server that stops gracefully. The others have a recipe in the table
 * of known servers (lib/cmdline/known.h), which this file carries out.
 */
#ifndef BROOD_BALANCE_CUTOFF_H
#define BROOD_BALANCE_CUTOFF_H

#include <stdint.h>
#include <sys/types.h>

struct loop;
struct proc;
struct worker;

/* Belongs to one drain. All zero is fine for cutoff_end(). */
struct cutoff {
	bool is_settled; /* the server is cut off, or cannot be */
	pid_t paused; /* its master, until cutoff_end(); 0 = none */
};

/* Returns true if w, which may be NULL, is a draining server that may get cut off. */
bool cutoff_applies(const struct worker *w);
/* In a takeover, this continues where the last master left off. */
void cutoff_begin(struct cutoff *c, struct loop *l, const struct worker *w);
/* Cuts off the draining worker w if that is due. age_ms: how long it has been draining. */
void cutoff_advance(struct cutoff *c, struct loop *l, const struct worker *w, uint64_t age_ms);
/* Call this when w is idle. Returns true if it was cut off only now, or is still being cut off. It then has to be
 * found idle again before it gets its stop signal. */
bool cutoff_delays_signal(struct cutoff *c, struct loop *l, const struct worker *w);
/* Returns true if the main process of w, should it be stopped, has to stay so until its requests are done. */
bool cutoff_keeps_paused(const struct proc *p, const struct worker *w);
/* Lets a paused master continue. */
void cutoff_end(struct cutoff *c);

#endif
