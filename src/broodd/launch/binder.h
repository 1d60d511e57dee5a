/*
 * binder: checks whether brood-bind.so (take = bind) and brood-connect.so work in a program.
 */
#ifndef BROOD_LAUNCH_BINDER_H
#define BROOD_LAUNCH_BINDER_H

#include <stdbool.h>
#include <sys/types.h>

struct err;
struct launch;
struct loop;

/* Checks that the program of la, or the interpreter of its #! line if it is a script, loads
 * brood-bind.so: its loader must support LD_PRELOAD, it must use the same C library as brood, and
 * it must call bind() of that library. Returns 0, or a negative errno with a text, such as -ENOEXEC
 * or -EPERM. Programs that this program executes are not checked. */
int binder_check(const struct launch *la, struct err *e);

/* Returns 0 if the workers' user can read that installed file (libexec.h), or a negative errno. */
int binder_check_access(const struct launch *la, const char *name);
/* Returns true if the workers can load that installed module without a complaint from the loader. */
bool binder_can_load(const struct launch *la, const char *module);

/* Logs an advice if a worker died before it was ready because its address was in use: the program
 * called bind() itself, while the master has that address open and passed it as descriptor 3 and
 * following, or while another worker was running; or it is a Node program that did not ask the master for it.
 * `last_words` is the last output of the worker. The advice is logged once for each launch. */
void binder_hint(struct loop *l, const char *app, const char *last_words);

/* Warns, once for each launch, that the master may not inspect a thread that called bind(). */
void binder_explain_opaque(struct loop *l, struct launch *la, pid_t thread);

/* Returns true if the program is, or may start, a Node.js whose binary has file capabilities. */
bool binder_runs_capable_node(const struct launch *la);

/* Warns if the program, its interpreter or the Node.js behind it has privileges that no_new_privs will deny. */
void binder_warn_of_privileges(struct loop *l, const struct launch *la);

#endif
