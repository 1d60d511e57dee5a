/*
 * cwd: see the header. The rules are those of `pwd -L` (POSIX).
 */
#include "lib/util/cwd.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/mem.h"

static bool
has_dots(const char *path)
{
	for (; *path; path += strcspn(path, "/")) {
		path += strspn(path, "/");
		if (path[0] == '.' && strchr("/", path[1 + (path[1] == '.')]))
			return true;
	}
	return false;
}

static bool
leads_here(const char *path)
{
	struct stat here, there;

	return stat(".", &here) == 0 && stat(path, &there) == 0 && here.st_dev == there.st_dev &&
	       here.st_ino == there.st_ino;
}

char *
cwd_as_named(const char *pwd)
{
	char *real, *copy;

	if (pwd && pwd[0] == '/' && !has_dots(pwd) && leads_here(pwd))
		copy = mem_strdup(pwd);
	else {
		real = getcwd(NULL, 0);
		if (!real)
			return NULL;
		copy = mem_strdup(real);
		free(real);
	}
	if (!copy)
		errno = ENOMEM;
	return copy;
}
