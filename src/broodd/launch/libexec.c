/*
 * libexec: see the header.
 */
#include "broodd/launch/libexec.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/str.h"

static const char *
join(const char *directory, size_t len, const char *name, struct str *out)
{
	str_reset(out);
	str_add_n(out, directory, len);
	str_add_char(out, '/');
	str_add(out, name);
	return str_text(out);
}

/* Returns the length of the path without its last `count` names and the slashes before them. */
static size_t
without_names(const char *path, size_t len, unsigned count)
{
	for (; count > 0 && len > 0; count--)
		do
			len--;
		while (len > 0 && path[len] != '/');
	return len;
}

/* Looks for the file near the master's own program: in a tree that is not installed, where libtool puts
 * modules in a directory of their own, and in an installation that was moved as a whole. */
static bool
find_near(const char *name, struct str *out)
{
	static const struct {
		unsigned up; /* how many names the path of the program loses */
		const char *directory;
	} places[] = {{1, ""}, {1, "/.libs"}, {1, "/src/brood-bind/.libs"}, {2, "/libexec/brood"}};
	char self[4096];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self));
	struct str directory = {0};
	bool found = false;

	for (size_t i = 0; n > 0 && !found && i < sizeof(places) / sizeof(*places); i++) {
		str_reset(&directory);
		str_add_n(&directory, self, without_names(self, (size_t)n, places[i].up));
		str_add(&directory, places[i].directory);
		found = !str_failed(&directory) &&
		        access(join(str_text(&directory), directory.len, name, out), R_OK) == 0;
	}
	str_free(&directory);
	return found;
}

const char *
launch_libexec(const char *name, struct str *out)
{
	const char *list = secure_getenv("BROOD_LIBEXEC_DIR");

	while (list && *list != '\0') {
		size_t len = strcspn(list, ":");

		/* Ignore relative directories, because workers run in other directories. */
		if (list[0] == '/' && access(join(list, len, name, out), R_OK) == 0)
			return str_text(out);
		list += len + (list[len] == ':');
	}
	if (find_near(name, out))
		return str_text(out);
	return join(PKGLIBEXECDIR, strlen(PKGLIBEXECDIR), name, out);
}
