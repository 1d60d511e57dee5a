/*
 * readfile: brood_read_file(). The file is opened and read in the pool, since reading a file can
 * block whatever its descriptor says.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "brood.h"
#include "runtime/leavable.h"
#include "runtime/task.h"

#define ROOM_FIRST 4096 /* files of /proc say that their size is 0 */

struct file {
	char *path;
	size_t max;
	char *data; /* with room for a zero behind len bytes */
	size_t len, cap;
};

static void
free_file(void *arg)
{
	struct file *f = arg;

	mem_free(f->path);
	mem_free(f->data);
	mem_free(f);
}

static int
grow(struct file *f, size_t cap)
{
	if (cap <= f->cap || ARRAY_RESIZE(f->data, cap) < 0)
		return -ENOMEM;
	f->cap = cap;
	return 0;
}

/* Room for the size that the file has, one byte to find its end with, and the zero. */
static int
make_room(struct file *f, int fd)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode))
		return S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
	if ((uintmax_t)st.st_size > f->max)
		return -EFBIG;
	return grow(f, st.st_size > 0 ? (size_t)st.st_size + 2 : ROOM_FIRST);
}

static int
read_all(struct file *f, int fd)
{
	int r = make_room(f, fd);
	ssize_t n = 1;

	while (r == 0 && n != 0) {
		if (f->len + 1 == f->cap && grow(f, f->cap * 2) < 0)
			return -ENOMEM;
		n = read(fd, f->data + f->len, f->cap - f->len - 1);
		if (n > 0)
			f->len += (size_t)n;
		else if (n < 0 && errno != EINTR)
			r = -errno;
		if (f->len > f->max)
			r = -EFBIG;
	}
	if (r == 0)
		f->data[f->len] = '\0';
	return r;
}

/* O_NONBLOCK: opening a pipe that nobody writes to would hold up the thread. */
static int
read_in_pool(void *arg)
{
	struct file *f = arg;
	int fd = open(f->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK), r;

	if (fd < 0)
		return -errno;
	r = read_all(f, fd);
	fd_close(&fd);
	return r;
}

static struct file *
new_file(const char *path, size_t max)
{
	struct file *f = mem_calloc(1, sizeof *f);

	if (f == NULL)
		return NULL;
	f->max = max > 0 && max < SIZE_MAX / 2 ? max : SIZE_MAX / 2;
	f->path = mem_strdup(path);
	if (f->path != NULL)
		return f;
	free_file(f);
	return NULL;
}

int
brood_read_file(const char *path, size_t max, char **ret_data, size_t *ret_len)
{
	IN_LIBRARY;
	struct file *f = new_file(path, max);
	int r, result = 0;

	if (f == NULL)
		return -ENOMEM;
	r = leavable_wait(read_in_pool, free_file, f, &result);
	if (r < 0)
		return r;
	if (result == 0) {
		*ret_data = f->data;
		if (ret_len != NULL)
			*ret_len = f->len;
		f->data = NULL;
	}
	free_file(f);
	return result;
}
