/*
 * ownconf: see the header.
 */
#include "broodd/ownconf.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/loop/loop.h"

struct ownconf {
	struct loop *loop;
	char path[PATH_MAX];
	int fd; /* the newest version of the file */
};

static int
copy_text(int from, int to)
{
	char buf[8192];
	off_t at = 0;
	ssize_t n;
	int r = 0;

	while (r == 0 && (n = pread(from, buf, sizeof(buf), at)) != 0) {
		r = n < 0 ? -errno : fd_write_all(to, buf, (size_t)n);
		at += n;
	}
	return r;
}

/* Writes the file again. It gets its name after it is complete, so that nobody reads a part of it. */
static int
write_again(struct ownconf *own, const char *path)
{
	char temp[PATH_MAX];
	int fd, r;

	if ((size_t)snprintf(temp, sizeof(temp), "%s.%ld", path, (long)getpid()) >= sizeof(temp))
		return -ENAMETOOLONG;
	(void)unlink(temp);
	fd = open(temp, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	r = copy_text(own->fd, fd);
	if (r == 0 && rename(temp, path) < 0)
		r = -errno;
	if (r < 0) {
		(void)unlink(temp);
		fd_close(&fd);
		return r;
	}
	fd_close(&own->fd);
	own->fd = fd;
	return 0;
}

/* Opens the file in the run directory, since `brood reload --update-env` replaces it. */
static int
open_newest(struct ownconf *own, const char *path)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return -errno;
	fd_close(&own->fd);
	own->fd = fd;
	return 0;
}

int
ownconf_keep(struct ownconf *own)
{
	const struct loop_options *o;
	char path[PATH_MAX];
	int r;

	if (!own)
		return 0;
	o = &own->loop->options;
	if ((size_t)snprintf(path, sizeof(path), "%s/%s.conf", o->run_dir, o->name) >= sizeof(path))
		return -ENAMETOOLONG;
	r = open_newest(own, path);
	if (r == -ENOENT)
		r = write_again(own, path);
	if (r == 0)
		memcpy(own->path, path, sizeof(path));
	return r;
}

const char *
ownconf_path(const struct ownconf *own)
{
	return own ? own->path : NULL;
}

struct ownconf *
ownconf_new(struct loop *l)
{
	struct conf_source *source = &l->options.source;
	struct ownconf *own;

	if (!l->options.adhoc || !l->options.background)
		return NULL;
	own = mem_calloc(1, sizeof(*own));
	if (!own)
		return NULL;
	own->loop = l;
	own->fd = -1;
	if (strlen(source->path) >= sizeof(own->path) || open_newest(own, source->path) < 0) {
		mem_free(own);
		return NULL;
	}
	(void)snprintf(own->path, sizeof(own->path), "%s", source->path);
	source->path = own->path;
	return own;
}

void
ownconf_free(struct ownconf *own)
{
	if (!own)
		return;
	fd_close(&own->fd);
	mem_free(own);
}
