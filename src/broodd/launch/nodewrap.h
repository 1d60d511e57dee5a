/*
 * nodewrap: recognizes commands that start Node through env or a shell.
 */
#ifndef BROOD_LAUNCH_NODEWRAP_H
#define BROOD_LAUNCH_NODEWRAP_H

#include <stdbool.h>

/* Returns true if the command is env, a shell or a shell script, and mentions Node or one of its
 * package managers. program is the resolved path of argv[0]. Reads the beginning of the script. */
bool nodewrap_is_likely(char *const *argv, const char *program);

#endif
