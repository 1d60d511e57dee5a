/*
 * Explains why sudo, ping and sendmail fail in a worker: no_new_privs disables setuid programs.
 */
#ifndef BROOD_WORKER_SETUIDHINT_H
#define BROOD_WORKER_SETUIDHINT_H

struct launch;
struct proc;

/* Watches p->output for the error messages of those programs, and logs the cause once. */
void setuidhint_watch(struct proc *p, const struct launch *la);

#endif
