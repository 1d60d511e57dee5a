/*
 * filesystem: see the header.
 */
#include "lib/cmdline/filesystem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/linux/confine.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/linux/script.h"
#include "lib/cmdline/nodewords.h"

/* Opening must not wait, as for a FIFO. */
static int
open_for_reading(void *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	return fd < 0 ? -errno : fd;
}

/* Switching to a user takes a thread, which a missing file is not worth. */
static int
system_read(void *user, const char *path, size_t max, struct str *ret)
{
	int fd = user && access(path, F_OK) < 0
	             ? -errno
	             : confine_call(user, 0, open_for_reading, (void *)path);
	int r = 0;
	size_t before = ret->len;
	char buf[16384];
	struct stat st;
	ssize_t n = 0;

	if (fd < 0)
		return fd;
	if (fstat(fd, &st) != 0)
		r = -errno;
	else if (!S_ISREG(st.st_mode))
		r = -EINVAL;
	while (r == 0 && (n = read(fd, buf, sizeof(buf))) > 0) {
		str_add_n(ret, buf, (size_t)n);
		if (str_failed(ret))
			r = -ENOMEM;
		else if (ret->len - before > max)
			r = -EFBIG;
	}
	if (n < 0)
		r = -errno;
	fd_close(&fd);
	return r;
}

static enum file_kind
system_kind(void *arg, const char *path, struct str *options)
{
	struct script script;
	struct stat st;

	(void)arg;
	if (stat(path, &st) != 0)
		return FILE_NONE;
	if (!S_ISREG(st.st_mode))
		return FILE_OTHER;
	if (script_read(path, &script) != 1 || !nodewords_is_node(script.interpreter))
		return FILE_PLAIN;
	if (options)
		str_add(options, script.options);
	return FILE_NODE;
}

static char *
system_real(void *arg, const char *path)
{
	char *real = realpath(path, NULL);
	char *copy = real ? mem_strdup(real) : NULL;

	(void)arg;
	free(real);
	return copy;
}

const struct files files_of_system = {
    .read = system_read, .kind = system_kind, .real = system_real};

struct files
files_of_user(const struct cred_user *user)
{
	struct files files = files_of_system;

	files.arg = (void *)user;
	return files;
}
