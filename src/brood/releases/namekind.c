/*
 * namekind: the lists of names. README says which check uses each.
 */
#include "brood/releases/namekind.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "brood/releases/fileswap.h"
#include "lib/util/words.h"

static bool
matches_any(const char *name, const char *const *patterns)
{
	for (; *patterns; patterns++)
		if (fnmatch(*patterns, name, 0) == 0)
			return true;
	return false;
}

static bool
has_component(const char *path, const char *const *patterns)
{
	while (*path) {
		size_t len = strcspn(path, "/");
		char name[NAME_MAX + 1];

		(void)snprintf(name, sizeof(name), "%.*s", (int)len, path);
		if (matches_any(name, patterns))
			return true;
		path += len + strspn(path + len, "/");
	}
	return false;
}

static bool
has_extension(const char *path, const char *const *extensions)
{
	const char *dot = strrchr(path_base(path), '.');

	return dot && word_is(dot, extensions);
}

bool
namekind_is_source(const char *path)
{
	static const char *const extensions[] = {
	    ".py", ".js", ".cjs", ".mjs", ".ts", ".cts", ".mts", ".php", ".rb", NULL};

	return has_extension(path, extensions);
}

static bool
contains_any(const char *text, const char *const *words)
{
	for (; *words; words++)
		if (strstr(text, *words))
			return true;
	return false;
}

bool
namekind_uses_own_path(const char *path, const char *text)
{
	static const char *const names[] = {"__file__", "__FILE__", "__dir__", "__DIR__",
	    "__dirname", "__filename", "require_relative", NULL};
	static const char *const imports[] = {"require(", "require.", "import ", "import(",
	    "import{", "import.meta", "from '", "from \"", NULL};

	if (contains_any(text, names))
		return true;
	/* Node.js looks for every module from the real path, even for a package. */
	return (word_ends(path, "js") || word_ends(path, "ts")) && contains_any(text, imports);
}

bool
namekind_is_debris(const char *path)
{
	static const char *const patterns[] = {"core", "report.[0-9]*.[0-9]*.[0-9]*.json",
	    "hs_err_pid*.log", "*.hprof", "*.heapsnapshot", "*.heapprofile", "*.cpuprofile",
	    "erl_crash.dump", NULL};
	const char *name = path_base(path);

	/* core.4242 has a process ID, whereas core.2.json may be data. */
	if (word_begins(name, "core."))
		return name[strlen("core.") + strspn(name + strlen("core."), "0123456789")] == '\0';
	return word_begins(name, FILESWAP_PREFIX) || matches_any(name, patterns);
}

bool
namekind_is_litter(const char *path)
{
	static const char *const patterns[] = {"*.log", "*.log.*", "log", "logs", "*.out", "*.bak",
	    "*.backup", "*.old", "*.orig", "*.save", "*.sw?", "*~", "*.tmp", "*.sql", "*.dump",
	    "*.gz", "*.tgz", "*.tar", "*.zip", "*.rdb", "*.aof", "appendonlydir", "node_modules",
	    NULL};

	return has_component(path, patterns);
}

bool
namekind_is_dependency(const char *path)
{
	static const char *const patterns[] = {
	    "node_modules", "site-packages", "vendor", "target", "*venv", NULL};

	return has_component(path, patterns);
}

bool
namekind_is_output(const char *path)
{
	static const char *const extensions[] = {
	    ".map", ".css", ".html", ".pyc", ".class", ".o", NULL};

	return namekind_is_source(path) || has_extension(path, extensions);
}
