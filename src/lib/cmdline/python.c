/*
 * python: see the header.
 */
#include "lib/cmdline/python.h"

#include "lib/util/words.h"
#include "lib/linux/script.h"

/* Programs that start other programs, which need not be in their arguments. */
static const char *const starters[] = {"sh", "ash", "bash", "busybox", "dash", "fish", "ksh",
    "mksh", "zsh", "just", "make", "conda", "mamba", "micromamba", "pixi", "rye", "uv", "uvx",
    "task", NULL};

bool
python_is(const char *name)
{
	name = path_base(name);
	return word_begins(name, "python") || word_begins(name, "pypy");
}

static bool
is_starter(const char *program)
{
	return word_is(path_base(program), starters);
}

bool
python_may_run(char *const argv[], const char *program)
{
	struct script script;

	if (python_is(program) || is_starter(program))
		return true;
	for (; *argv; argv++)
		if (python_is(*argv))
			return true;
	return script_read(program, &script) == 1 &&
	       (python_is(script.interpreter) || is_starter(script.interpreter));
}
