/*
 * shellchild: finds a program that runs under `sh -c`, and passes SIGINT on to it.
 *
 * A shell that gets SIGINT while it is waiting for a command neither exits nor forwards the signal.
 * It assumes that the terminal has signaled the whole process group.
 */
#ifndef BROOD_PROCESS_SHELLCHILD_H
#define BROOD_PROCESS_SHELLCHILD_H

#include <sys/types.h>

/* Sends SIGINT to the children of process pid if it is `sh -c COMMAND` without a trap. If is_wrapper,
 * pid is a program such as npm that forwards signals to its children, and these are examined instead. */
void shellchild_interrupt(pid_t pid, bool is_wrapper);
/* Returns the program that a package runner such as npm has started through shells, npm or cross-env.
 * The search ends early at a process that does not have exactly one child. */
pid_t shellchild_find_program(pid_t runner);

#endif
