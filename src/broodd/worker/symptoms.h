/*
 * symptoms: records facts that only the status needs: recent 5xx responses, the time and commit of a deploy,
 * skipped runs, busy workers and growing heaps.
 * The master never acts on them. Clients turn them into findings (lib/client/findings.h).
 */
#ifndef BROOD_WORKER_SYMPTOMS_H
#define BROOD_WORKER_SYMPTOMS_H

struct action;
struct generation;
struct loop;
struct msg;
struct proc;
struct response_window;

/* Call this before beat m is copied into the report of p. g is its generation, or NULL if m has no counts. */
void symptoms_on_beat(struct proc *p, const struct generation *g, const struct msg *m);
/* Call this for each of the core's actions. */
void symptoms_on_action(struct loop *l, const struct action *a);
/* For struct ctl_context. */
const struct response_window *symptoms_get_responses(const struct generation *g);
const char *symptoms_get_commit(const struct generation *g);

#endif
