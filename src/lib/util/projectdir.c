/*
 * Tells which project a directory belongs to.
 */
#include "lib/util/projectdir.h"

#include <string.h>
#include <sys/stat.h>

#include "lib/util/mem.h"
#include "lib/util/words.h"

char *
project_cut_to_root(char *directory)
{
	char *slash = directory ? strrchr(directory, '/') : NULL;

	if (!slash)
		return directory;
	*slash = '\0';
	if (word_ends(directory, "/releases"))
		directory[strlen(directory) - strlen("/releases")] = '\0';
	else if (strcmp(slash + 1, "current") != 0)
		*slash = '/';
	return directory;
}

bool
project_is_same(const char *a, const char *b)
{
	char *x = project_cut_to_root(mem_strdup(a)), *y = project_cut_to_root(mem_strdup(b));
	struct stat one, other;
	bool is_same =
	    x && y &&
	    (strcmp(x, y) == 0 || (stat(x, &one) == 0 && stat(y, &other) == 0 &&
	                              one.st_dev == other.st_dev && one.st_ino == other.st_ino));

	mem_free(x);
	mem_free(y);
	return is_same;
}
