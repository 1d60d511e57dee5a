/*
 * restore: replaces files that somebody removed while the master runs: the run directory with the
 * lock, the control socket and the workers' NOTIFY_SOCKET, and the socket files of UNIX listeners. For example,
 * logind removes /run/user/UID when a user's last session ends, and clean-up scripts remove old files.
 *
 * inotify reports removals, so that an idle master checks nothing. Without inotify, the master
 * checks the files at each signal and at each exit of a worker.
 *
 * options.run_dir is the run directory in use. If it cannot be made again, the master uses another
 * of options.places, and returns to the first one when that is possible. If there is no run
 * directory, options.lock_fd is -1: then workers get no NOTIFY_SOCKET, and there is no control
 * socket.
 */
#ifndef BROOD_MASTER_RESTORE_H
#define BROOD_MASTER_RESTORE_H

struct loop;

/* Returns 0 or -ENOMEM. */
int restore_init(struct loop *l);
void restore_done(struct loop *l);
/* Checks the files of the run directory now, and makes missing ones again. */
void restore_run_dir(struct loop *l);
/* Checks all files a second from now. Call this after listeners were opened, or when one has lost
 * its file. */
void restore_soon(struct loop *l);

#endif
