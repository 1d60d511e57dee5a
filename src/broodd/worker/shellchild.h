/*
 * shellchild: passes SIGINT on to a program that runs under `sh -c`.
 *
 * A shell that gets SIGINT while it is waiting for a command neither exits nor forwards the signal.
 * It assumes that the terminal has signaled the whole process group.
 */
#ifndef BROOD_PROCESS_SHELLCHILD_H
#define BROOD_PROCESS_SHELLCHILD_H

#include <stdbool.h>
#include <sys/types.h>

/* Sends SIGINT to the children of process pid if it is `sh -c COMMAND` without a trap. If is_wrapper,
 * pid is a program such as npm that forwards signals to its children, and these are examined instead. */
void shellchild_interrupt(pid_t pid, bool is_wrapper);

#endif
