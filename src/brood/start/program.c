/*
 * program: see the header.
 */
#include "brood/start/program.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/quote.h"
#include "lib/util/str.h"
#include "brood/cli.h"
#include "lib/linux/script.h"

/* Returns true if the file can be executed as it is. On some file systems every file has the permission, also a
 * script that names no interpreter. */
static bool
is_executable(const char *path)
{
	struct script script;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) || access(path, X_OK) < 0)
		return false;
	return !strchr(filekind_interpreter(path), ' ') || script_read(path, &script) == 1;
}

char *
program_find(const char *command)
{
	const char *list = getenv("PATH");

	if (strchr(command, '/'))
		return is_executable(command) ? strdup(command) : NULL;
	while (list && *list) {
		size_t len = strcspn(list, ":");
		struct str path = {0};

		str_addf(&path, "%.*s/%s", (int)len, list, command);
		if (!str_failed(&path) && is_executable(path.data))
			return path.data;
		str_free(&path);
		list += len + (list[len] == ':');
	}
	return NULL;
}

bool
program_look_at_file(const char *path, enum file_is *ret)
{
	char head[4096];
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t n = fd < 0 ? -1 : read(fd, head, sizeof(head));

	fd_close(&fd);
	*ret = n < 0 ? FILE_IS_UNKNOWN : filekind_guess(path, head, (size_t)n);
	return n >= 0;
}

bool
program_advise(const char *word, struct str *out)
{
	const char *path = strcmp(word, ".") == 0 ? "package.json" : word;
	enum file_is kind;

	if (!program_look_at_file(path, &kind) || kind == FILE_IS_UNKNOWN)
		return false;
	str_addf(out, "%s ", path);
	return filekind_advise(kind, path, out);
}

/* Puts the interpreter before the command. interpreter: one or more words with a blank behind each. */
static void
put_before(struct cli *cli, const char *interpreter)
{
	char **args = calloc(cli->args_len + strlen(interpreter) + 1, sizeof(*args));
	char *words = strdup(interpreter), *rest;
	size_t n = 0;

	if (!args || !words) {
		free(args);
		free(words);
		return;
	}
	for (char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		args[n++] = word;
	memcpy(args + n, cli->args, cli->args_len * sizeof(*args));
	cli->args_len += n;
	free(cli->args);
	cli->args = args;
	cli->renamed = words;
}

/* A program in this directory needs a slash in its name, or it is looked for in PATH. */
static void
put_slash(struct cli *cli)
{
	struct str path = {0};

	str_addf(&path, "./%s", cli->args[0]);
	if (str_failed(&path))
		str_free(&path);
	else
		cli->renamed = cli->args[0] = path.data;
}

static void
tell(const struct cli *cli)
{
	struct str command = {0};

	for (size_t i = 0; i < cli->args_len; i++) {
		str_add(&command, i > 0 ? " " : "");
		quote_add_word(&command, cli->args[i]);
	}
	cli_hint(cli, "(this runs `%s`)", str_text(&command));
	str_free(&command);
}

bool
program_complete(struct cli *cli)
{
	const char *word = cli->args[0], *before;
	char *found = program_find(word);
	bool is_complete = found != NULL;
	enum file_is kind;

	free(found);
	if (is_complete)
		return true;
	if (!program_look_at_file(word, &kind) || kind != FILE_IS_PROGRAM)
		return false;
	before = is_executable(word) ? "./" : filekind_interpreter(word);
	if (strchr(before, ' '))
		put_before(cli, before);
	else if (*before)
		put_slash(cli);
	tell(cli);
	return true;
}
