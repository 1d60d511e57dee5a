/*
 * program: see the header.
 */
#include "brood/start/program.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/quote.h"
#include "lib/util/str.h"
#include "brood/cli.h"
#include "lib/cmdline/classify.h"
#include "lib/cmdline/shell.h"
#include "lib/linux/script.h"
#include "lib/spawn/spawn.h"

/* On some file systems every file is executable, even a script that names no interpreter. */
char *
program_find(const char *command)
{
	struct script script;
	char *path = NULL;

	if (spawn_find(command, NULL, getenv("PATH"), &path) < 0)
		return NULL;
	if (!strchr(filekind_interpreter(path), ' ') || script_read(path, &script) == 1)
		return path;
	free(path);
	return NULL;
}

/* Appends the words that run the file, each followed by a space. Its #! line wins over its ending,
 * unless that interpreter is not installed. */
static void
add_interpreter(struct str *out, const char *path)
{
	struct script script;
	char *found = script_read(path, &script) == 1 ? program_find(script.interpreter) : NULL;
	const char *options = found ? script.options : "";

	/* After -e, naming.c would take the script for inline code. */
	if (strcmp(options, "-e") == 0 && classify_program(script.interpreter) == PROGRAM_SHELL)
		options = "-o errexit";
	if (found)
		str_addf(out, "%s %s ", script.interpreter, options);
	else if (strchr(filekind_interpreter(path), ' '))
		str_add(out, filekind_interpreter(path));
	free(found);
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
	for (char *word = strtok_r(words, " \t", &rest); word; word = strtok_r(NULL, " \t", &rest))
		args[n++] = word;
	memcpy(args + n, cli->args, cli->args_len * sizeof(*args));
	cli->args_len += n;
	free(cli->args);
	cli->args = args;
	cli->renamed = words;
}

/* Takes a whole command in one argument, as in `brood start "npm run start"`. Returns false if it does
 * not begin with a program. */
static bool
take_line(struct cli *cli)
{
	char *shell[] = {(char *)"sh", (char *)"-c", cli->args[0]}, **words = NULL, **args = NULL;
	struct shell_line l;
	size_t len = 3, at;
	char *found = NULL;
	bool needs_shell;

	if (cli->args_len > 1 || !strchr(cli->args[0], ' ') ||
	    shell_line_parse(cli->args[0], &l) < 0)
		return false;
	needs_shell = l.needs || l.names.len > 0 || l.directory.len > 0;
	shell_line_free(&l);
	if (!needs_shell && quote_split(cli->args[0], &words, &len, &at) == 0 && len > 0)
		found = program_find(words[0]);
	if (needs_shell || found)
		args = calloc(len + 1, sizeof(*args));
	free(found);
	if (!args) {
		free(words);
		return false;
	}
	memcpy(args, needs_shell ? shell : words, len * sizeof(*args));
	free(cli->args);
	cli->args = args;
	cli->args_len = len;
	cli->renamed = (char *)words;
	return true;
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
	const char *word = cli->args[0];
	char *found = program_find(word);
	bool is_complete = found != NULL;
	struct str interpreter = {0}, local = {0};
	enum file_is kind;

	free(found);
	if (is_complete || (access(word, F_OK) < 0 && take_line(cli)))
		return true;
	if (!program_look_at_file(word, &kind) || kind != FILE_IS_PROGRAM)
		return false;
	str_addf(&local, "%s%s", strchr(word, '/') ? "" : "./", word);
	found = program_find(str_text(&local));
	if (!found)
		add_interpreter(&interpreter, word);
	if (interpreter.len > 0 && !str_failed(&interpreter)) {
		put_before(cli, interpreter.data);
	} else if (!str_failed(&local)) {
		cli->renamed = cli->args[0] = local.data;
		local = (struct str){0};
	}
	free(found);
	str_free(&interpreter);
	str_free(&local);
	tell(cli);
	return true;
}
