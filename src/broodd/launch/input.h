/*
 * input: makes a standard input that has nothing to read and does not end (stdin = open), for
 * programs that run until their standard input ends.
 */
#ifndef BROOD_LAUNCH_INPUT_H
#define BROOD_LAUNCH_INPUT_H

/* Returns a descriptor for one worker, close-on-exec, which the caller closes after the spawn, or a
 * negative errno. Workers must not share a descriptor: a program that makes it non-blocking would
 * do so for all of them. */
int input_open(void);

#endif
