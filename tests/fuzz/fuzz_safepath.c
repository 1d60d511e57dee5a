/*
 * fuzz_safepath: without a user's link, the walk ends where the kernel's does. The input is a path, and on its second
 * line the target of the link "l". Only root walks, so run this as root.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/linux/safepath.h"
#include "lib/util/fd.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
compare(const char *path)
{
	struct safepath rule = {.user = SAFEPATH_UNKNOWN};
	int fd = safepath_open(&rule, path, O_PATH, NULL);
	struct stat ours, kernels;
	int error = stat(path, &kernels) < 0 ? -errno : 0;

	/* A long link that leads to itself fills the buffer before it has been followed 40 times. */
	if (fd < 0 && fd != error && !(fd == -ENAMETOOLONG && error == -ELOOP))
		abort();
	if (fd >= 0 && (error < 0 || fstat(fd, &ours) < 0 || ours.st_ino != kernels.st_ino))
		abort();
	fd_close(&fd);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = size > 0 ? strndup((const char *)data, size) : NULL, *rest = text;
	char top[] = "/tmp/brood-fuzz-XXXXXX", link[sizeof(top) + 2], path[2 * PATH_MAX];

	/* The walk stays inside the directory. check_safepath covers ".." and absolute targets. */
	if (text && !strstr(text, "..") && !strstr(text, "\n/") && mkdtemp(top)) {
		(void)snprintf(link, sizeof(link), "%s/l", top);
		(void)snprintf(path, sizeof(path), "%s/%s", top, strsep(&rest, "\n"));
		if (!rest || symlink(strsep(&rest, "\n"), link) == 0)
			compare(path);
		(void)unlink(link);
		(void)rmdir(top);
	}
	free(text);
	return 0;
}
