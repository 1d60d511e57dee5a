/*
 * resolve: the part of spawn.h that finds the program before anything is forked, so that "not
 * found" is said once, by name, and a rollout knows which file it runs.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/spawn/spawn.h"
#include "lib/util/pathsearch.h"

#define DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

static int
check_program(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0)
		return -errno;
	if (S_ISDIR(st.st_mode))
		return -EISDIR;
	if (!S_ISREG(st.st_mode))
		return -EACCES;
	/* By the real ids, which are the effective ones here: the other way to ask is a newer system
	 * call, which filters of containers refuse (X7). */
	return access(path, X_OK) < 0 ? -errno : 0;
}

int
spawn_find(const char *command, const char *directory, const char *path_list, char **ret_path)
{
	struct path_search s = {
	    .name = command, .list = path_list ? path_list : DEFAULT_PATH, .base = directory};
	int worst = strlen(command) < PATH_MAX ? -ENOENT : -ENAMETOOLONG;

	while (command[0] != '\0' && path_search_next(&s)) {
		int error = check_program(s.path);

		if (error == 0)
			return (*ret_path = strdup(s.path)) ? 0 : -ENOMEM;
		if (error != -ENOENT && (error != -ENOTDIR || strchr(command, '/')))
			worst = error;
	}
	return worst;
}

int
spawn_resolve(const char *command, const char *directory, const char *path_list, char **ret_path)
{
	char *path = NULL, *real;
	int r = spawn_find(command, directory, path_list, &path);

	if (r < 0)
		return r;
	real = realpath(path, NULL);
	if (real)
		*ret_path = real;
	else
		r = -errno;
	free(path);
	return r;
}
