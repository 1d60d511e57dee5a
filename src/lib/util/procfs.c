/*
 * procfs: uses read() and getdents64() rather than stdio and opendir(), which allocate memory and
 * cannot be called between fork and exec.
 */
#include "lib/util/procfs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PATH_SIZE 128

/* A name that does not fit yields an empty path, which no system call accepts. */
static const char *
make_path(char path[PATH_SIZE], pid_t pid, const char *name)
{
	size_t len;

	if (pid == PROCFS_SELF || pid == PROCFS_ROOT)
		len = (size_t)(stpcpy(path, pid == PROCFS_SELF ? "/proc/self/" : "/proc/") - path);
	else
		len = (size_t)snprintf(path, PATH_SIZE, "/proc/%d/", (int)pid);
	if (strlen(name) >= PATH_SIZE - len)
		return "";
	memcpy(path + len, name, strlen(name) + 1);
	return path;
}

int
procfs_open(struct procfs *f, pid_t pid, const char *name)
{
	char path[PATH_SIZE];

	f->at = f->len = 0;
	f->fd = open(make_path(path, pid, name), O_RDONLY | O_CLOEXEC | O_NOCTTY);
	return f->fd < 0 ? -errno : 0;
}

int
procfs_open_fdinfo(struct procfs *f, pid_t pid, int fd)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "fdinfo/%d", fd);
	return procfs_open(f, pid, name);
}

void
procfs_close(struct procfs *f)
{
	if (f->fd >= 0)
		(void)close(f->fd);
	f->fd = -1;
}

const char *
procfs_next_line(struct procfs *f)
{
	char *line, *end;

	while (!(end = memchr(f->buf + f->at, '\n', f->len - f->at))) {
		ssize_t got = 0;

		f->len -= f->at;
		memmove(f->buf, f->buf + f->at, f->len);
		f->at = 0;
		if (f->fd >= 0)
			got = read(f->fd, f->buf + f->len, sizeof(f->buf) - 1 - f->len);
		if (got <= 0 && f->len == 0)
			return NULL;
		if (got <= 0)
			f->buf[f->len++] = '\n'; /* the last line, or a piece of a long one */
		else
			f->len += (size_t)got;
	}
	line = f->buf + f->at;
	*end = '\0';
	f->at = (size_t)(end + 1 - f->buf);
	return line;
}

/* Returns -1 for a name that is not a number. */
static int
entry_number(const char *name)
{
	int number = 0;

	for (; *name >= '0' && *name <= '9'; name++)
		number = number * 10 + (*name - '0');
	return *name == '\0' ? number : -1;
}

int
procfs_next_entry(struct procfs *f)
{
	int number = -1;

	while (number < 0) {
		unsigned short size;

		if (f->at == f->len) {
			long got =
			    f->fd < 0 ? 0 : syscall(SYS_getdents64, f->fd, f->buf, sizeof(f->buf));

			if (got <= 0)
				return got < 0 ? -errno : -ENOENT;
			f->at = 0;
			f->len = (size_t)got;
		}
		memcpy(&size, f->buf + f->at + offsetof(struct dirent64, d_reclen), sizeof(size));
		number = entry_number(f->buf + f->at + offsetof(struct dirent64, d_name));
		f->at += size;
	}
	return number;
}

/* Takes the result of read() or readlink(). */
static ssize_t
terminate(char *buf, ssize_t len)
{
	buf[len > 0 ? len : 0] = '\0';
	return len < 0 ? -errno : len;
}

int
procfs_fd_link(const struct procfs *fds, int fd, char link[PROCFS_LINK_SIZE])
{
	char name[16];
	ssize_t len;

	(void)snprintf(name, sizeof(name), "%d", fd);
	len = terminate(link, readlinkat(fds->fd, name, link, PROCFS_LINK_SIZE - 1));
	return len < 0 ? (int)len : 0;
}

ino_t
procfs_socket_inode(const char *link)
{
	return strncmp(link, "socket:[", 8) == 0 ? (ino_t)strtoull(link + 8, NULL, 10) : 0;
}

ssize_t
procfs_read(pid_t pid, const char *name, char *buf, size_t size)
{
	struct procfs f;
	ssize_t len;

	(void)procfs_open(&f, pid, name);
	len = terminate(buf, f.fd < 0 ? -1 : read(f.fd, buf, size - 1));
	procfs_close(&f);
	return len;
}

ssize_t
procfs_readlink(pid_t pid, const char *name, char *buf, size_t size)
{
	char path[PATH_SIZE];

	return terminate(buf, readlink(make_path(path, pid, name), buf, size - 1));
}

int
procfs_write(pid_t pid, const char *name, const char *text)
{
	char path[PATH_SIZE];
	int fd = open(make_path(path, pid, name), O_WRONLY | O_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	r = write(fd, text, strlen(text)) < 0 ? -errno : 0;
	(void)close(fd);
	return r;
}

int
procfs_field(pid_t pid, const char *name, const char *label, int base, uint64_t *ret)
{
	size_t len = strlen(label);
	struct procfs f;
	const char *line;
	uint64_t value;
	char *end;
	int r = procfs_open(&f, pid, name);

	if (r < 0)
		return r;
	do
		line = procfs_next_line(&f);
	while (line && strncmp(line, label, len) != 0);
	procfs_close(&f);
	if (!line)
		return -ENODATA;
	value = strtoull(line + len, &end, base);
	if (end == line + len)
		return -ENODATA;
	*ret = value;
	return 0;
}

/* A line of /proc/PID/cgroup is "ID:CONTROLLER,...:PATH". Returns PATH if the line is the one wanted. */
static const char *
cgroup_of_line(const char *line, const char *controller)
{
	const char *at = strchr(line, ':'), *end = at ? strchr(at + 1, ':') : NULL;
	size_t len = strlen(controller);

	for (; end && at < end; at += 1 + strcspn(at + 1, ",:"))
		if (strcspn(at + 1, ",:") == len && memcmp(at + 1, controller, len) == 0)
			return end + 1;
	return NULL;
}

int
procfs_own_cgroup(const char *controller, char *ret, size_t size)
{
	const char *line, *path = NULL;
	struct procfs f;
	int r = -ENOENT;

	(void)procfs_open(&f, PROCFS_SELF, "cgroup");
	while (!path && (line = procfs_next_line(&f)))
		path = cgroup_of_line(line, controller ? controller : "");
	if (path)
		r = (size_t)snprintf(ret, size, "%s", path) < size ? 0 : -ENAMETOOLONG;
	procfs_close(&f);
	return r;
}

int
procfs_parse_stat(const char *text, struct procfs_stat *ret)
{
	/* Field numbers as in proc_pid_stat(5). */
	enum { PARENT = 4, FLAGS = 9, CMINFLT = 11, UTIME = 14, CSTIME = 17 };
	enum { THREADS = 20, RSS = 24, EXIT = 52 };
	/* A process chooses its name, which may contain spaces and parentheses. */
	const char *name_end = strrchr(text, ')'), *at;
	long long field[EXIT + 1] = {[EXIT] = -1};
	int n = PARENT;

	if (!name_end || name_end[1] != ' ' || name_end[2] == '\0')
		return -EBADMSG;
	for (at = name_end + 3; n <= EXIT && *at == ' '; n++) {
		char *end;

		field[n] = strtoll(at, &end, 10);
		if (end == at)
			return -EBADMSG;
		at = end;
	}
	if (n <= FLAGS)
		return -EBADMSG;
	*ret = (struct procfs_stat){
	    .state = name_end[2],
	    .parent = (pid_t)field[PARENT],
	    .flags = (unsigned)field[FLAGS],
	    .threads = (unsigned)field[THREADS],
	    .child_faults = (uint64_t)field[CMINFLT],
	    .rss_pages = field[RSS] > 0 ? (uint64_t)field[RSS] : 0,
	    .wait_status = (int)field[EXIT],
	};
	for (n = UTIME; n <= CSTIME; n++)
		ret->cpu_ticks += (uint64_t)field[n];
	return 0;
}

static int
read_stat_file(pid_t pid, const char *name, struct procfs_stat *ret)
{
	char text[1280];
	ssize_t len = procfs_read(pid, name, text, sizeof(text));

	return len < 0 ? (int)len : procfs_parse_stat(text, ret);
}

int
procfs_stat(pid_t pid, struct procfs_stat *ret)
{
	return read_stat_file(pid, "stat", ret);
}

int
procfs_stat_thread(pid_t pid, pid_t thread, struct procfs_stat *ret)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "task/%d/stat", (int)thread);
	return read_stat_file(pid, name, ret);
}
