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

static int
search(struct path_search *s)
{
	int worst = strlen(s->name) < PATH_MAX ? -ENOENT : -ENAMETOOLONG;

	if (!s->list)
		s->list = DEFAULT_PATH;
	while (s->name[0] != '\0' && path_search_next(s)) {
		int error = check_program(s->path);

		if (error == 0)
			return 0;
		if (error != -ENOENT && (error != -ENOTDIR || strchr(s->name, '/')))
			worst = error;
	}
	return worst;
}

int
spawn_locate(const char *command, const char *directory, const char *path_list, char **ret_path)
{
	struct path_search s = {.name = command, .list = path_list, .base = directory};
	int r = search(&s);

	return r < 0 || (*ret_path = strdup(s.path + s.base_len)) ? r : -ENOMEM;
}

int
spawn_find(const char *command, const char *directory, const char *path_list, char **ret_path)
{
	struct path_search s = {.name = command, .list = path_list, .base = directory};
	int r = search(&s);

	return r < 0 || (*ret_path = strdup(s.path)) ? r : -ENOMEM;
}

int
spawn_resolve(const char *command, const char *directory, const char *path_list, char **ret_path)
{
	struct path_search s = {.name = command, .list = path_list, .base = directory};
	int r = search(&s);

	return r < 0 || (*ret_path = realpath(s.path, NULL)) ? r : -errno;
}
