/*
 * Warns about a Node.js launcher that brood does not know. It takes the app's place as the cluster
 * worker, so the master never sees its child listen, and mistakes the server for a job.
 */
#ifndef BROOD_WORKER_LAUNCHERHINT_H
#define BROOD_WORKER_LAUNCHERHINT_H

struct action;
struct loop;

/* Call this for each ACTION_TRANSITION. It logs the remedy at most once per generation. */
void launcherhint_on_transition(struct loop *l, const struct action *a);

#endif
