/*
 * rundir: see rundir.h. The order at start is: directory, lock, then everything else. Nothing is
 * removed by anyone who does not hold the lock.
 */
#include "lib/rundir/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/rundir/apptmp.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/units.h"
#include "lib/linux/unixsock.h"

#ifndef RUNSTATEDIR
#define RUNSTATEDIR "/run"
#endif
#ifndef LOCALSTATEDIR
#define LOCALSTATEDIR "/var"
#endif

#define LOOKS_MS 500 /* to wait for others that look whether a lock is held */

static char *
join(const char *dir, const char *rest)
{
	struct str s = {0};

	str_add(&s, dir);
	str_add(&s, rest);
	if (str_failed(&s)) {
		str_free(&s);
		return NULL;
	}
	return s.data;
}

/* Variables with relative paths are to be ignored (XDG Base Directory Specification). */
static const char *
absolute_variable(const char *name)
{
	const char *value = getenv(name);

	return value && value[0] == '/' ? value : NULL;
}

/* The first directory of a list with colons, as systemd writes it for RuntimeDirectory=. */
static char *
first_of_list(const char *list)
{
	char *first = list ? mem_strdup(list) : NULL;

	if (first)
		first[strcspn(first, ":")] = '\0';
	return first;
}

/* Takes dir, which may be NULL, and leaves out one that is there already. */
static void
add_place(struct rundir_places *p, char *dir)
{
	bool is_new = dir && p->len < RUNDIR_PLACES_MAX;

	for (size_t i = 0; is_new && i < p->len; i++)
		is_new = strcmp(p->at[i], dir) != 0;
	if (is_new)
		p->at[p->len++] = dir;
	else
		mem_free(dir);
}

static char *
add_uid(const char *before, const char *after)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "%s%u%s", before, (unsigned)geteuid(), after);
	return mem_strdup(path);
}

void
rundir_find_places(const char *given, struct rundir_places *ret)
{
	const char *runtime = absolute_variable("XDG_RUNTIME_DIR");
	const char *of_service = absolute_variable("RUNTIME_DIRECTORY");

	*ret = (struct rundir_places){0};
	if (!given)
		given = absolute_variable("BROOD_RUN_DIR");
	if (given) {
		ret->is_given = true;
		add_place(ret, mem_strdup(given));
		ret->own = ret->len;
		return;
	}
	/* Root's stays where every user looks, also in a unit that has a directory of its own. */
	if (geteuid() == 0)
		add_place(ret, mem_strdup(RUNSTATEDIR "/brood"));
	add_place(ret, first_of_list(of_service));
	if (geteuid() != 0 && runtime)
		add_place(ret, join(runtime, "/brood"));
	add_place(ret, add_uid("/tmp/brood-", ""));
	/* Containers have it even where everything else is read-only. */
	add_place(ret, add_uid("/dev/shm/brood-", ""));
	if (geteuid() != 0)
		add_place(ret, add_uid("/run/user/", "/brood"));
	ret->own = ret->len;
	add_place(ret, mem_strdup(RUNSTATEDIR "/brood"));
}

void
rundir_places_done(struct rundir_places *p)
{
	for (size_t i = 0; i < p->len; i++)
		mem_free(p->at[i]);
	*p = (struct rundir_places){0};
}

char *
rundir_default(void)
{
	struct rundir_places p;
	char *first;

	rundir_find_places(NULL, &p);
	first = p.at[0];
	p.at[0] = NULL;
	rundir_places_done(&p);
	return first;
}

char *
rundir_state_default(void)
{
	const char *state = absolute_variable("XDG_STATE_HOME"), *home = absolute_variable("HOME");
	const char *given = absolute_variable("BROOD_STATE_DIR");

	if (given)
		return mem_strdup(given);
	if (geteuid() == 0)
		return mem_strdup(LOCALSTATEDIR "/lib/brood");
	if (state)
		return join(state, "/brood");
	return home ? join(home, "/.local/state/brood") : rundir_default();
}

/* Missing parents get mode 0755 under any umask, since workers of other users have sockets in the
 * directory. */
static int
make_parent(const char *path)
{
	mode_t old = umask(022);
	int r = mkdir(path, 0755) < 0 && errno != EEXIST ? -errno : 0;

	(void)umask(old);
	return r;
}

/* Makes what is missing above dir. Parents may be links (/var/run is one); what counts is dir
 * itself and who may write the directory that it is in. */
static int
make_parents(const char *dir, struct err *e)
{
	char path[PATH_MAX];
	struct stat st;
	int r;

	if (strlen(dir) >= sizeof(path))
		return err_set(e, -ENAMETOOLONG, "%s: %s", dir, strerror(ENAMETOOLONG));
	memcpy(path, dir, strlen(dir) + 1);
	for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		if (slash[1] == '/' || slash[1] == '\0')
			continue;
		*slash = '\0';
		r = stat(path, &st) < 0 ? make_parent(path) : 0;
		if (r < 0)
			return err_set(e, r, "%s: %s", path, strerror(-r));
		*slash = '/';
	}
	return 0;
}

/* Whether dir lies in a place like /tmp, where everybody makes entries. */
static int
parent_is_shared(const char *dir, bool *ret, struct err *e)
{
	char parent[PATH_MAX];
	size_t len = strlen(dir);
	struct stat st;

	while (len > 1 && dir[len - 1] == '/')
		len--;
	while (len > 0 && dir[len - 1] != '/')
		len--;
	(void)snprintf(parent, sizeof(parent), "%.*s", len ? (int)len : 1, len ? dir : ".");
	if (stat(parent, &st) < 0)
		return err_set(e, -errno, "%s: %s", parent, strerror(errno));
	if ((st.st_mode & (S_IWOTH | S_ISVTX)) == S_IWOTH)
		return err_set(e, -EPERM,
		    "%s: the directory is world-writable; fix it with chmod o-w", parent);
	*ret = st.st_mode & S_IWOTH;
	return 0;
}

/* made: we have just made it, so the mode is ours to set, whatever the umask was. One that was
 * there may let others look: each socket in it is 0600 from the start. */
static int
check_directory(int fd, const char *dir, mode_t mode, bool made, bool shared, struct err *e)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return err_set(e, -errno, "%s: %s", dir, strerror(errno));
	if (st.st_uid != geteuid() && (shared || st.st_uid != 0))
		return err_set(e, -EPERM,
		    "%s: is owned by uid %u; remove it or set another run_dir", dir,
		    (unsigned)st.st_uid);
	if (made) {
		if (fchmod(fd, mode) < 0)
			return err_set(e, -errno, "%s: %s", dir, strerror(errno));
		return 0;
	}
	if (st.st_mode & (S_IWGRP | S_IWOTH))
		return err_set(e, -EPERM,
		    "%s: the directory is writable by others; fix it with chmod go-w", dir);
	return 0;
}

int
rundir_make(const char *dir, mode_t mode, struct err *e)
{
	bool made, shared = false;
	int fd, error;

	error = parent_is_shared(dir, &shared, e);
	if (error == -ENOENT && (error = make_parents(dir, e)) == 0)
		error = parent_is_shared(dir, &shared, e);
	if (error < 0)
		return error;
	made = mkdir(dir, mode) == 0;
	if (!made && errno != EEXIST)
		return err_set(e, -errno, "%s: %s", dir, strerror(errno));
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0) {
		error = -errno;
		if (error == -ELOOP || error == -ENOTDIR)
			return err_set(
			    e, error, "%s: is not a directory (links are not followed)", dir);
		return err_set(e, error, "%s: %s", dir, strerror(-error));
	}
	error = check_directory(fd, dir, mode, made, shared, e);
	fd_close(&fd);
	return error;
}

bool
rundir_is_foreign(const char *dir)
{
	bool shared = false;
	struct stat st;

	if (lstat(dir, &st) < 0)
		return false;
	if (S_ISDIR(st.st_mode) && (st.st_uid == geteuid() || st.st_uid == 0))
		return false;
	return parent_is_shared(dir, &shared, NULL) < 0 || shared;
}

int
rundir_make_for_sockets(const char *dir, struct err *e)
{
	char sub[PATH_MAX];
	int r = rundir_make(dir, 0711, e);

	if (r < 0)
		return r;
	if ((size_t)snprintf(sub, sizeof(sub), "%s/n", dir) >= sizeof(sub))
		return err_set(e, -ENAMETOOLONG, "%s: too long", dir);
	return rundir_make(sub, 0711, e);
}

pid_t
rundir_lock_signer(int lock_fd)
{
	char text[16] = "";
	ssize_t got = pread(lock_fd, text, sizeof(text) - 1, 0);
	uint64_t pid;

	text[got > 0 ? strspn(text, "0123456789") : 0] = '\0';
	return units_parse_uint(text, INT_MAX, &pid) == 0 ? (pid_t)pid : 0;
}

static int
lock_held(int fd, const char *name, struct err *e)
{
	pid_t pid = rundir_lock_signer(fd);

	if (pid == 0)
		return err_set(e, -EAGAIN, "%s is already running", name);
	return err_set(e, -EAGAIN, "%s is already running (pid %d)", name, (int)pid);
}

void
rundir_sign_lock(int lock_fd)
{
	char text[16];
	int len = snprintf(text, sizeof(text), "%d\n", (int)getpid());

	/* A full disk takes the number away, not the lock. */
	(void)!ftruncate(lock_fd, 0);
	(void)!pwrite(lock_fd, text, (size_t)len, 0);
}

/* Takes the lock of an instance. A shared lock is no master's: another program looks whether there is one, and has
 * it for a moment. Returns -EAGAIN if a master has the lock. */
static int
lock_exclusively(int fd)
{
	const struct timespec pause = {.tv_nsec = 1000 * 1000};

	for (int i = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; i++) {
		if (errno != EWOULDBLOCK || i == LOOKS_MS || flock(fd, LOCK_SH | LOCK_NB) < 0)
			return -errno;
		(void)flock(fd, LOCK_UN);
		(void)nanosleep(&pause, NULL);
	}
	return 0;
}

/* Returns -ESTALE if rundir_forget() has removed the file since it was opened. */
static int
lock_take(int fd, const char *path, const char *name, struct err *e)
{
	struct stat st;
	int r;

	if (fstat(fd, &st) < 0)
		return err_set(e, -errno, "%s: %s", path, strerror(errno));
	if (st.st_nlink == 0)
		return -ESTALE;
	if (!S_ISREG(st.st_mode) || st.st_nlink != 1 || st.st_uid != geteuid())
		return err_set(
		    e, -EPERM, "%s: is not a regular file owned by this user; remove it", path);
	r = lock_exclusively(fd);
	if (r < 0)
		return r == -EAGAIN ? lock_held(fd, name, e)
		                    : err_set(e, r, "%s: %s", path, strerror(-r));
	/* With a file that was removed meanwhile, another master could take the lock of a new one. */
	if (fstat(fd, &st) < 0 || st.st_nlink == 0)
		return -ESTALE;
	rundir_sign_lock(fd);
	return 0;
}

static int
lock_open(const char *path, const char *name, struct err *e)
{
	int fd, error;

	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
	if (fd < 0) {
		error = errno;
		return err_set(e, -error, "%s: %s", path,
		    error == ELOOP ? "is a symbolic link: remove it" : strerror(error));
	}
	error = lock_take(fd, path, name, e);
	if (error < 0)
		fd_close(&fd);
	return error < 0 ? error : fd;
}

int
rundir_lock(const char *dir, const char *name, struct err *e)
{
	char path[PATH_MAX];
	int r;

	if (!name_is_valid(name))
		return err_set(e, -EINVAL, "not a valid instance name; use letters, digits, . _ -");
	if ((size_t)snprintf(path, sizeof(path), "%s/%s.lock", dir, name) >= sizeof(path))
		return err_set(e, -ENAMETOOLONG, "%s: %s", dir, strerror(ENAMETOOLONG));
	while ((r = lock_open(path, name, e)) == -ESTALE)
		;
	return r;
}

/* Returns true if path is the file that fd is open for. */
static bool
is_in_place(int fd, const char *path)
{
	struct stat held, there;

	return fstat(fd, &held) == 0 && lstat(path, &there) == 0 && held.st_dev == there.st_dev &&
	       held.st_ino == there.st_ino;
}

bool
rundir_is_whole(const char *dir, const char *name, int lock_fd)
{
	struct stat there;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/n", dir);
	if (lstat(path, &there) < 0 || !S_ISDIR(there.st_mode))
		return false;
	(void)snprintf(path, sizeof(path), "%s/%s.lock", dir, name);
	return is_in_place(lock_fd, path);
}

int
rundir_control_socket(const char *path, gid_t gid, struct err *e)
{
	const struct unixsock_spec spec = {
	    .path = path,
	    .type = SOCK_STREAM | SOCK_NONBLOCK,
	    .mode = gid == (gid_t)-1 ? 0600 : 0660,
	    .uid = (uid_t)-1,
	    .gid = gid,
	    .test_live = true,
	    .long_hint = "set run_dir to a shorter path",
	};
	int fd = unixsock_bind(&spec, e), error;

	if (fd < 0)
		return fd;
	if (listen(fd, SOMAXCONN) < 0) {
		error = -errno;
		(void)unlink(path);
		fd_close(&fd);
		return err_set(e, error, "%s: %s", path, strerror(-error));
	}
	return fd;
}

/* Names may hold dots, so "web.1.app.0.7" may be of instance web or of web.1. It is left alone
 * while an instance of such a longer name holds its lock. */
static bool
belongs_to_other(const char *dir, const char *file, size_t name_len)
{
	char path[PATH_MAX];

	for (const char *dot = strchr(file + name_len + 1, '.'); dot; dot = strchr(dot + 1, '.')) {
		bool held;
		int fd;

		(void)snprintf(path, sizeof(path), "%s/%.*s.lock", dir, (int)(dot - file), file);
		fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
		if (fd < 0)
			continue;
		held = flock(fd, LOCK_SH | LOCK_NB) < 0;
		fd_close(&fd);
		if (held)
			return true;
	}
	return false;
}

static void
remove_socket(int dir_fd, const char *file)
{
	struct stat st;

	if (fstatat(dir_fd, file, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	    (S_ISSOCK(st.st_mode) || S_ISFIFO(st.st_mode)))
		(void)unlinkat(dir_fd, file, 0);
}

static void
clean_notify_sockets(const char *dir, const char *name)
{
	size_t len = strlen(name);
	struct dirent *entry;
	char path[PATH_MAX];
	DIR *sockets;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/n", dir);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return;
	sockets = fdopendir(fd);
	if (!sockets) {
		fd_close(&fd);
		return;
	}
	while ((entry = readdir(sockets)))
		if (strncmp(entry->d_name, name, len) == 0 && entry->d_name[len] == '.' &&
		    !belongs_to_other(dir, entry->d_name, len))
			remove_socket(dirfd(sockets), entry->d_name);
	(void)closedir(sockets);
}

bool
rundir_has_socket(const char *dir, const char *name)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/%s.sock", dir, name);
	return lstat(path, &st) == 0 && S_ISSOCK(st.st_mode);
}

bool
rundir_is_served(const char *dir, const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s.sock", dir, name);
	return rundir_has_socket(dir, name) && access(path, W_OK) == 0 &&
	       unixsock_is_live(path, SOCK_STREAM);
}

void
rundir_clean(const char *dir, const char *name)
{
	char path[PATH_MAX];

	if (!name_is_valid(name))
		return;
	(void)snprintf(path, sizeof(path), "%s/%s.sock", dir, name);
	remove_socket(AT_FDCWD, path);
	clean_notify_sockets(dir, name);
	apptmp_remove(dir, name, NULL);
}

void
rundir_forget(const char *dir, const char *name)
{
	struct flock start = {.l_type = F_WRLCK, .l_whence = SEEK_SET}; /* of `brood start` */
	char path[PATH_MAX];
	int fd;

	if ((size_t)snprintf(path, sizeof(path), "%s/%s.lock", dir, name) >= sizeof(path))
		return;
	fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return;
	if (fcntl(fd, F_OFD_SETLK, &start) == 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 &&
	    is_in_place(fd, path)) {
		rundir_clean(dir, name);
		(void)unlink(path);
	}
	fd_close(&fd);
}

void
rundir_clean_places(const struct rundir_places *p, const char *name)
{
	for (size_t i = 0; i < p->own; i++)
		if (!rundir_is_foreign(p->at[i]))
			rundir_clean(p->at[i], name);
}
