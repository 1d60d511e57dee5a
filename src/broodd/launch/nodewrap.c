/*
 * nodewrap: decides which shell commands get the preload script for Node in NODE_OPTIONS. They do
 * not all get it, because executables that embed Node may fail on --require. If a command is
 * missed, its keep-alive connections end as they would after kill(1).
 */
#include "broodd/launch/nodewrap.h"

#include <string.h>

#include "lib/util/words.h"
#include "lib/linux/proc.h"
#include "lib/linux/script.h"

#define SCRIPT_BYTES_MAX 16384

static bool
is_shell(const char *program)
{
	static const char *const names[] = {"sh", "bash", "dash", "ash", "ksh", "zsh", "env", NULL};

	return word_is(path_base(program), names);
}

static bool
mentions_node(const char *text)
{
	return strstr(text, "node") || strstr(text, "npm") || strstr(text, "npx") ||
	       strstr(text, "yarn");
}

bool
nodewrap_is_likely(char *const *argv, const char *program)
{
	char text[SCRIPT_BYTES_MAX];
	struct script script;
	bool is_script = script_read(program, &script) == 1, found = false;

	if (!is_shell(is_script ? script.interpreter : argv[0]))
		return false;
	if (is_script && proc_read_small(program, text, sizeof(text)) > 0) {
		if (strstr(text, "--experimental-permission"))
			return false; /* Node 20 may not read the preload script then, and exits */
		found = mentions_node(text);
	}
	for (size_t i = 1; argv[i]; i++)
		found |= mentions_node(argv[i]);
	return found;
}
