/*
 * copieshint: advises on how many copies of a program to run, which depends on whether it forks its own workers.
 */
#ifndef BROOD_WORKER_COPIESHINT_H
#define BROOD_WORKER_COPIESHINT_H

struct action;
struct loop;

/* Warns, once for each launch, if the CPU count or WEB_CONCURRENCY has multiplied a server's own workers. A program
 * without such workers gets advice_on_copies() instead. Call this for each ACTION_TRANSITION. */
void copieshint_on_transition(struct loop *l, const struct action *a);

#endif
