/*
 * rundir: the directory of sockets, the lock of an instance, and the state directory.
 * X1, X4, K6: nothing here follows a symlink, trusts a foreign owner or a directory that others
 * may write, and the lock is taken before anything is removed.
 */
#ifndef BROOD_SYS_RUNDIR_H
#define BROOD_SYS_RUNDIR_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct err;

#define RUNDIR_PLACES_MAX 6

/* The directories in which a master of this user can be. */
struct rundir_places {
	char *at[RUNDIR_PLACES_MAX]; /* best first */
	size_t len; /* brood(1) looks in all; 0 only without memory */
	size_t own; /* a master takes the first of so many that it can use */
	bool is_given; /* the user named a directory, which is the only one */
};

/* given: the directory that the user named (run_dir, --run-dir), or NULL; then $BROOD_RUN_DIR counts
 * as named. Without both, ret has for root: RUNSTATEDIR/brood, the first entry of
 * $RUNTIME_DIRECTORY, /tmp/brood-0, /dev/shm/brood-0; for others: the first entry of
 * $RUNTIME_DIRECTORY, $XDG_RUNTIME_DIR/brood, /tmp/brood-UID, /dev/shm/brood-UID,
 * /run/user/UID/brood, and to look in RUNSTATEDIR/brood, where a unit with User= has its master. */
void rundir_find_places(const char *given, struct rundir_places *ret);
void rundir_places_done(struct rundir_places *p);
/* The first of these places. malloc. */
char *rundir_default(void);
/* Returns true if another user made dir in a directory like /tmp, so that nothing in it can be
 * trusted. */
bool rundir_is_foreign(const char *dir);
/* The directory of logs and saved instances: $BROOD_STATE_DIR, else /var/lib/brood
 * (LOCALSTATEDIR/lib/brood) for root, else $XDG_STATE_HOME/brood, else $HOME/.local/state/brood.
 * malloc. */
char *rundir_state_default(void);
/* Makes dir with the mode (parents 0755), and checks: a directory, owned by us or root, not
 * writable by others. 0 or negative errno with text. */
int rundir_make(const char *dir, mode_t mode, struct err *e);
/* Makes dir and DIR/n, the directory of the workers' sockets. Others may pass through both, since
 * workers of other users have sockets there, but not look. As rundir_make(). */
int rundir_make_for_sockets(const char *dir, struct err *e);
/* Takes DIR/NAME.lock for life; the descriptor is returned (close-on-exec; the lock is flock,
 * so inheriting the descriptor would keep it). -EAGAIN: held; e names the pid inside. */
int rundir_lock(const char *dir, const char *name, struct err *e);
/* Writes the number of this process into a lock that it got from another one. */
void rundir_sign_lock(int lock_fd);
/* Returns the pid in a lock file, or 0 if there is none. It may be stale or forged: never signal it (X2). */
pid_t rundir_lock_signer(int lock_fd);
/* Returns true if dir has its directory for sockets, and DIR/NAME.lock is the file that lock_fd holds.
 * If it is another file or none, another master can take the name. */
bool rundir_is_whole(const char *dir, const char *name, int lock_fd);
/* Binds and listens on a UNIX stream socket under umask 0177; mode 0660 and the group when gid
 * is not -1. Removes a stale socket of our own uid only. Returns the fd. */
int rundir_control_socket(const char *path, gid_t gid, struct err *e);
/* Returns true if the control socket of an instance exists. If the caller holds the lock of the
 * instance, this means that the last master was killed. */
bool rundir_has_socket(const char *dir, const char *name);
/* Returns true if a process listens on the control socket of an instance. A socket that this user may
 * not connect to belongs to another user's instance of the same name, and does not count. */
bool rundir_is_served(const char *dir, const char *name);
/* Removes what is left in dir that belongs to instance name (NAME.sock, n/NAME.*, t/NAME). The lock file
 * stays: the caller holds it. */
void rundir_clean(const char *dir, const char *name);
/* The same with the lock file, for callers that hold no lock. Does nothing if the instance runs or `brood
 * start` is starting it. */
void rundir_forget(const char *dir, const char *name);
/* The same as rundir_clean() in each place that a master takes, except for directories of other users. */
void rundir_clean_places(const struct rundir_places *p, const char *name);

#endif
