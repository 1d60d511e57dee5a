/*
 * fdswap: one socket put in the place of another, so that the program does not notice.
 *
 * dup2() over a descriptor takes its socket off the epoll sets in which it was registered, and does
 * nothing for duplicates that the program made before. Both are known to the kernel, which tells:
 * /proc/self/fd has every descriptor with its inode, /proc/self/fdinfo of an epoll set has what is
 * registered in it, with events and data. Without /proc only the descriptor itself is looked after.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "brood-bind/bind.h"
#include "lib/bindmatch/sockopts.h"

#define WATCHES_MAX 64
#define LINE_MAX_   160 /* of fdinfo: "tfd: N events: X data: X pos:N ino:X sdev:X" */

/* A place in an epoll set. */
struct watch {
	int set, fd;
	uint32_t events;
	uint64_t data;
};

struct uses {
	ino_t inode;
	int fds[BIND_DUPS_MAX];
	size_t fds_len;
	struct watch watches[WATCHES_MAX];
	size_t watches_len;
};

struct entry { /* as the kernel gives it */
	uint64_t inode;
	int64_t offset;
	unsigned short len;
	unsigned char type;
	char name[];
};

/* "/proc/self/DIR/FD" */
static void
name_of(char *out, const char *dir, int fd)
{
	char digits[12];
	size_t n = 0;

	do {
		digits[n++] = (char)('0' + fd % 10);
	} while ((fd /= 10) > 0);
	out = stpcpy(stpcpy(stpcpy(out, "/proc/self/"), dir), "/");
	while (n > 0)
		*out++ = digits[--n];
	*out = '\0';
}

static bool
is_used(const struct uses *u, int fd)
{
	for (size_t i = 0; i < u->fds_len; i++)
		if (u->fds[i] == fd)
			return true;
	return false;
}

static uint64_t
field(const char *line, const char *name, int base)
{
	const char *at = strstr(line, name);

	return at ? strtoull(at + strlen(name), NULL, base) : 0;
}

static void
take_line(struct uses *u, int set, const char *line)
{
	struct watch w = {.set = set};
	uint64_t inode;

	if (strncmp(line, "tfd:", 4) != 0 || u->watches_len == WATCHES_MAX)
		return;
	w.fd = (int)field(line, "tfd:", 10);
	w.events = (uint32_t)field(line, "events:", 16);
	w.data = field(line, "data:", 16);
	inode = field(line, "ino:", 16); /* 0: older kernels do not tell */
	if (is_used(u, w.fd) && (inode == 0 || inode == u->inode))
		u->watches[u->watches_len++] = w;
}

static void
look_into_set(struct uses *u, int set)
{
	char name[40], buf[1024], line[LINE_MAX_];
	size_t len = 0;
	ssize_t n;
	int fd;

	name_of(name, "fdinfo", set);
	fd = open(name, O_RDONLY | O_CLOEXEC);
	while (fd >= 0 && (n = read(fd, buf, sizeof(buf))) > 0) {
		for (ssize_t i = 0; i < n; i++) {
			if (buf[i] != '\n' && len < sizeof(line) - 1) {
				line[len++] = buf[i];
				continue;
			}
			line[len] = '\0';
			take_line(u, set, line);
			len = 0;
		}
	}
	if (fd >= 0)
		(void)real()->close(fd);
}

/* Each descriptor in turn, with what it is a link to. */
static void
each_fd(struct uses *u, void (*on_fd)(struct uses *u, int fd, const char *what))
{
	_Alignas(struct entry) char buf[1024];
	int dir = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	long n;

	while (dir >= 0 && (n = syscall(SYS_getdents64, dir, buf, sizeof(buf))) > 0) {
		for (long at = 0; at < n;) {
			const struct entry *e = (const struct entry *)(const void *)(buf + at);
			char name[40], what[64];
			ssize_t len;
			int fd = atoi(e->name);

			at += e->len;
			if (e->name[0] == '.')
				continue;
			name_of(name, "fd", fd);
			len = readlink(name, what, sizeof(what) - 1);
			if (len <= 0)
				continue;
			what[len] = '\0';
			on_fd(u, fd, what);
		}
	}
	if (dir >= 0)
		(void)real()->close(dir);
}

static void
note_duplicate(struct uses *u, int fd, const char *what)
{
	if (strncmp(what, "socket:[", 8) != 0 || strtoull(what + 8, NULL, 10) != u->inode)
		return;
	if (!is_used(u, fd) && !shim_hides(fd) && u->fds_len < BIND_DUPS_MAX)
		u->fds[u->fds_len++] = fd;
}

static void
note_set(struct uses *u, int fd, const char *what)
{
	if (strcmp(what, "anon_inode:[eventpoll]") == 0)
		look_into_set(u, fd);
}

/* all: its duplicates, too. */
static void
find_uses(int fd, bool all, struct uses *u)
{
	struct stat st;

	memset(u, 0, sizeof(*u));
	u->fds[u->fds_len++] = fd;
	if (fstat(fd, &st) != 0)
		return;
	u->inode = st.st_ino;
	if (all)
		each_fd(u, note_duplicate);
	each_fd(u, note_set);
}

static void
take_off(const struct uses *u)
{
	for (size_t i = 0; i < u->watches_len; i++) {
		struct epoll_event none = {0};

		(void)epoll_ctl(u->watches[i].set, EPOLL_CTL_DEL, u->watches[i].fd, &none);
	}
}

static void
put_on(const struct uses *u)
{
	for (size_t i = 0; i < u->watches_len; i++) {
		struct epoll_event ev = {
		    .events = u->watches[i].events, .data.u64 = u->watches[i].data};

		(void)epoll_ctl(u->watches[i].set, EPOLL_CTL_ADD, u->watches[i].fd, &ev);
	}
}

int
swap_socket(int fd, int with, unsigned hint)
{
	struct uses u;
	int r = 0;

	find_uses(fd, true, &u);
	take_off(&u);
	for (size_t i = 0; i < u.fds_len && r == 0; i++) {
		int flags = real()->fcntl(u.fds[i], F_GETFD);
		int cloexec = flags >= 0 && (flags & FD_CLOEXEC) ? O_CLOEXEC : 0;

		if (real()->dup3(with, u.fds[i], cloexec) < 0)
			r = -errno;
		else
			hold_born(u.fds[i], hint);
	}
	put_on(&u);
	return r;
}

void
swap_forget(int fd)
{
	int saved = errno;
	struct uses u;

	find_uses(fd, false, &u);
	take_off(&u);
	errno = saved;
}

void
swap_options(int from, int to)
{
	struct sockopts options;
	int saved = errno;

	sockopts_read(from, &options);
	sockopts_write(&options, to, true);
	errno = saved;
}

int
swap_across(int fd, int (*call)(int fd, const void *arg), const void *arg)
{
	struct sockopts options;
	struct stat st;
	struct uses u;
	int saved = errno, r;

	sockopts_read(fd, &options);
	find_uses(fd, true, &u);
	take_off(&u);
	errno = saved;
	r = call(fd, arg);
	saved = errno;
	if (fstat(fd, &st) == 0 && st.st_ino != u.inode)
		sockopts_write(&options, fd, false);
	put_on(&u);
	errno = saved;
	return r;
}
