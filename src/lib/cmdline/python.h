/*
 * python: whether a command runs Python.
 */
#ifndef BROOD_WRAPPER_PYTHON_H
#define BROOD_WRAPPER_PYTHON_H

#include <stdbool.h>

/* Returns true if the program of that name or path is Python: python, python3.11, pypy3. */
bool python_is(const char *name);
/* Returns true if the command runs Python, or may start it: Python itself, a Python script, a
 * shell, a tool such as uv, or a command with the word python in it. program: the real path of
 * argv[0]; its #! line is read. */
bool python_may_run(char *const argv[], const char *program);

#endif
