/*
 * foreign: the variables by which masters tell their own workers who they are and what they inherit.
 * From one of them to the next they would be lies: numbers of descriptors that are closed by then.
 */
#ifndef BROOD_IPC_FOREIGN_H
#define BROOD_IPC_FOREIGN_H

#include <stdbool.h>
#include <stddef.h>

struct words;

/* Whether the variable of that name (len bytes) is not to be inherited. A configuration may set it: who
 * does knows why. */
bool foreign_is_variable(const char *name, size_t len);
/* Adds the entries of env that may be saved for workers: neither these variables, nor those that
 * describe one process, such as LISTEN_PID. */
void foreign_add_passable(struct words *out, char *const *env);
/* Removes from the environment what ties this process to the CI job or the worker that started it. */
void foreign_drop_variables(void);

#endif
