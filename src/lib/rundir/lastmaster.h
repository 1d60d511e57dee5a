/*
 * lastmaster: waits for a master that is ending. kill(2) returns before its target has ended, and the kernel
 * then takes milliseconds to close the locks and sockets of a master. A start in that time would find its
 * name or its ports taken.
 *
 * The master is known by the pid in its lock file. A wrong number there costs time, and nothing else.
 */
#ifndef BROOD_SYS_LASTMASTER_H
#define BROOD_SYS_LASTMASTER_H

#define LASTMASTER_WAIT_MS 5000

/* Returns true if the master of the instance `name` in the run directory `dir` is dying, or is dead while
 * another process has its lock: the keeper, or a child between fork and exec. A master that has its lock but no
 * control socket also counts; if it is starting instead, the wait ends when the socket appears. Returns false for
 * any other live master, and for a directory of another user. */
bool lastmaster_is_ending(const char *dir, const char *name);
/* Sleeps between two such looks, and adds the time to *waited_ms, which begins at 0. Returns false, without
 * sleeping, once that has reached LASTMASTER_WAIT_MS. */
bool lastmaster_pause(unsigned *waited_ms);
/* Blocks while that master is ending, at most for LASTMASTER_WAIT_MS. */
void lastmaster_await(const char *dir, const char *name);

#endif
