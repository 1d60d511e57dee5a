/*
 * rival: finds a real supervisord that is running the file that brood is about to run.
 */
#ifndef BROOD_DIRECT_RIVAL_H
#define BROOD_DIRECT_RIVAL_H

#include <sys/types.h>

/* Returns the pid of a supervisord whose configuration is or includes file, an absolute path. Returns 0 if
 * /proc shows none. */
pid_t rival_find(const char *file);

#endif
