/*
 * file: one regular file read into memory in one go, so that what is parsed is one version of
 * it. Must not block (a FIFO, a terminal) and must not trust what others may write to.
 */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/linux/cred.h"
#include "lib/linux/safepath.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/units.h"
#include "lib/conf/confparts.h"

/* Number of the descriptor that path stands for, or -1. */
static int
path_to_fd(const char *path)
{
	static const char *const prefixes[] = {"/dev/fd/", "/proc/self/fd/"};
	uint64_t number;

	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
		size_t len = strlen(prefixes[i]);

		if (strncmp(path, prefixes[i], len) == 0 &&
		    units_parse_uint(path + len, 1 << 20, &number) == 0)
			return (int)number;
	}
	return -1;
}

static const char *
kind_to_string(mode_t mode)
{
	switch (mode & S_IFMT) {
	case S_IFDIR:
		return "a directory";
	case S_IFIFO:
		return "a pipe";
	case S_IFSOCK:
		return "a socket";
	case S_IFCHR:
	case S_IFBLK:
		return "a device";
	default:
		return "not a regular file";
	}
}

static int
check_kind(const struct stat *st, struct err *e)
{
	if (!S_ISREG(st->st_mode))
		return err_set(e, S_ISDIR(st->st_mode) ? -EISDIR : -EINVAL,
		    "is %s; expected a regular file", kind_to_string(st->st_mode));
	if (st->st_size > FILE_SIZE_MAX)
		return err_set(
		    e, -EFBIG, "is larger than 1 MiB, the limit for a configuration file");
	return 0;
}

/* user: a name or a number. */
static bool
is_user(const char *user, uid_t uid)
{
	struct passwd entry, *found = NULL;
	char buffer[4096];
	uint64_t number;

	if (getpwnam_r(user, &entry, buffer, sizeof(buffer), &found) == 0 && found)
		return found->pw_uid == uid;
	return units_parse_uint(user, UINT32_MAX, &number) == 0 && number == uid;
}

/* Who may change a file that root reads, besides root. */
struct trust {
	const char *user; /* the app's, or NULL */
	/* The directory of an app from the command line, or NULL. Whoever may change it decides what root runs
	 * there anyway, as with sudo in a user's project. */
	const struct stat *home;
};

static bool
is_trusted_owner(const struct trust *t, uid_t uid)
{
	if (uid == 0 || uid == geteuid())
		return true;
	return t->home && (uid == t->home->st_uid || (t->user && is_user(t->user, uid)));
}

static bool
others_may_write(const struct trust *t, const struct stat *st)
{
	if (st->st_mode & S_IWOTH)
		return true;
	if (!(st->st_mode & S_IWGRP))
		return false;
	if (!t->home)
		return true;
	/* Docker's COPY gives files to root's group, and keeps their modes. */
	if (st->st_gid == 0)
		return false;
	return st->st_gid != t->home->st_gid || !(t->home->st_mode & S_IWGRP);
}

/* Kubernetes mounts a ConfigMap read-only, with mode 0777. */
static bool
is_read_only(const char *path)
{
	struct statvfs fs;

	return statvfs(path, &fs) == 0 && (fs.f_flag & ST_RDONLY);
}

static int
check_directory(const char *path, const struct trust *t, uid_t owner, struct err *e)
{
	const char *slash = strrchr(path, '/');
	char *dir = mem_strdup(path);
	struct stat st;
	int r = 0;

	if (!dir)
		return -ENOMEM;
	if (!slash)
		strcpy(dir, "."); /* path is never empty: it was opened. */
	else
		dir[slash == path ? 1 : slash - path] = '\0';
	if (stat(dir, &st) == -1)
		r = err_set(e, -errno, "cannot access its directory: %s", strerror(errno));
	else if (others_may_write(t, &st) && !(st.st_mode & S_ISVTX) && !is_read_only(dir))
		r = err_set(
		    e, -EPERM, "its directory is writable by others; run chmod go-w %s", dir);
	else if (!is_trusted_owner(t, st.st_uid) && st.st_uid != owner)
		r = err_set(e, -EPERM, "its directory is owned by user %ju; run chown root %s",
		    (uintmax_t)st.st_uid, dir);
	mem_free(dir);
	return r;
}

/* A link's directory says nothing about who can replace the file behind it. */
static int
check_real_directory(
    const char *path, const struct stat *st, const struct trust *t, uid_t owner, struct err *e)
{
	struct stat found;
	char *real;
	int r;

	/* Without a link there is no second directory, even if the owner has just replaced the file. */
	if (lstat(path, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == st->st_uid)
		return 0;
	real = realpath(path, NULL);
	if (real && stat(real, &found) == 0 && found.st_dev == st->st_dev &&
	    found.st_ino == st->st_ino)
		r = check_directory(real, t, owner, e);
	else
		r = err_set(e, -EAGAIN, "changed while it was being read; try again");
	free(real);
	return r;
}

/* A user who can write the file could run code with our rights (X4), unless the file affects only
 * that user's own programs. If that user owns the directory, they must also own the open file,
 * unless rule has allowed a link to it. */
static int
check_trust(const char *path, const struct stat *st, const struct trust *t,
    const struct safepath *rule, struct err *e)
{
	uid_t owner = rule->links[0].user != 0 ? rule->user : st->st_uid;
	int r;

	if (!is_trusted_owner(t, st->st_uid) && !(t->user && is_user(t->user, st->st_uid)))
		return err_set(e, -EPERM,
		    "is owned by user %ju; chown it to root or to the user that %s runs as",
		    (uintmax_t)st->st_uid, t->user ? "the app" : "brood");
	if (others_may_write(t, st))
		return err_set(e, -EPERM, "is writable by others (mode %04o); run chmod go-w %s",
		    (unsigned)st->st_mode & 07777, path);
	r = check_directory(path, t, owner, e);
	return r < 0 ? r : check_real_directory(path, st, t, owner, e);
}

/* A memory file has no name and mode 0777, but only those who have a descriptor can write to it. */
static bool
is_passed_without_name(const char *path, const struct stat *st)
{
	return st->st_nlink == 0 && (path_to_fd(path) >= 0 || strcmp(path, "/dev/stdin") == 0 ||
	                                word_begins(path, "/proc/"));
}

/* Returns a descriptor or a negative errno. */
static int
open_path(const char *path, struct safepath *rule, struct err *e)
{
	int number = path_to_fd(path), fd;

	/* A descriptor is read where it is, with pread(): the same memory file can be read again
	 * at the next reload, also where /proc is missing. */
	if (number < 0)
		fd = safepath_open(rule, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, e);
	else if ((fd = fcntl(number, F_DUPFD_CLOEXEC, 3)) == -1)
		fd = err_set(e, -errno, "%s", strerror(errno));
	return fd < 0 ? err_wrap(e, fd, "cannot be read") : fd;
}

static void
add_refusal(struct words *list, const struct conf_app *app, const char *path, const struct err *e)
{
	struct str line = {0};

	if (app)
		str_addf(&line, "app %s: ", app->name);
	str_addf(&line, "%s %s", path, e->text);
	words_add(list, str_text(&line));
	str_free(&line);
}

static int
read_whole(int fd, const struct stat *before, char *data, struct err *e)
{
	size_t size = (size_t)before->st_size, len = 0;
	struct stat after;
	ssize_t n;

	for (;;) {
		/* One byte more than there should be, to see the end. */
		n = pread(fd, data + len, size + 1 - len, (off_t)len);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return err_set(e, -errno, "cannot be read: %s", strerror(errno));
		len += (size_t)n;
		if (n == 0 || len > size)
			break;
	}
	if (len != size || fstat(fd, &after) == -1 || after.st_size != before->st_size ||
	    after.st_mtim.tv_sec != before->st_mtim.tv_sec ||
	    after.st_mtim.tv_nsec != before->st_mtim.tv_nsec)
		return err_set(e, -EAGAIN, "changed while it was being read; try again");
	data[len] = '\0';
	return 0;
}

int
file_read(const struct conf_source *src, const char *path, bool check_owner,
    const struct conf_app *app, char **ret_data, size_t *ret_len, dev_t *ret_dev, ino_t *ret_ino,
    struct err *e)
{
	struct trust trust = {.user = app ? app->user : NULL};
	struct cred_user reader;
	struct safepath rule = safepath_find_reader(trust.user, app ? app->group : NULL, &reader);
	char *located = NULL, *data = NULL;
	const char *opened = path;
	struct stat st, home;
	int fd, r;

	if (src->locate && path_to_fd(path) < 0)
		opened = located = src->locate(src->locate_arg, path, &rule);
	fd = opened ? open_path(opened, &rule, e) : -ENOMEM;
	cred_user_free(&reader);
	if (fd == -EPERM && app && src->refused_links)
		add_refusal(src->refused_links, app, path, e);
	if (fd < 0) {
		free(located);
		return fd;
	}
	r = fstat(fd, &st) == -1 ? err_set(e, -errno, "cannot be read: %s", strerror(errno))
	                         : check_kind(&st, e);
	if (app && src->label && stat(app->directory ? app->directory : ".", &home) == 0)
		trust.home = &home;
	if (r == 0 && check_owner && !is_passed_without_name(path, &st)) {
		r = check_trust(opened, &st, &trust, &rule, e);
		if (r == -EPERM && src->refused_links)
			add_refusal(src->refused_links, app, path, e);
	}
	free(located);
	if (r == 0) {
		data = mem_alloc((size_t)st.st_size + 1);
		r = data ? read_whole(fd, &st, data, e) : -ENOMEM;
	}
	fd_close(&fd);
	if (r) {
		mem_free(data);
		return r;
	}
	*ret_data = data;
	*ret_len = (size_t)st.st_size;
	if (ret_dev)
		*ret_dev = st.st_dev;
	if (ret_ino)
		*ret_ino = st.st_ino;
	return 0;
}

void
file_warn_of_link(struct load *l, const struct source_file *file)
{
	struct safepath rule = {.user = SAFEPATH_UNKNOWN};
	int fd = safepath_open(&rule, file->path, O_PATH, NULL);
	struct str link = {0};

	str_add_escaped(&link, rule.links[0].path, strlen(rule.links[0].path));
	if (fd == -EPERM)
		load_warning(l, &(struct place){.file = file},
		    "another user controls the link %s, and can select a different configuration; "
		    "use a path that only root can change",
		    str_text(&link));
	str_free(&link);
	fd_close(&fd);
}
