/*
 * Follows a command through its wrappers to the script or program that it ends in.
 */
#include "lib/cmdline/codeword.h"

#include <errno.h>
#include <string.h>

#include "lib/cmdline/classify.h"
#include "lib/cmdline/shell.h"
#include "lib/util/mem.h"
#include "lib/util/words.h"

/* Returns the script or program, as a word of argv, or NULL. Sets *ret_line instead for `sh -c`. */
static const char *
unwrap(char *const argv[], bool *ret_is_script, const char **ret_line)
{
	const struct program_syntax *syntax;

	*ret_is_script = false;
	while ((syntax = classify_syntax(argv[0]))) {
		size_t i = classify_operand(syntax, argv);

		if (syntax->kind == PROGRAM_SHELL && classify_option_value(argv, "-c")) {
			*ret_line = classify_option_value(argv, "-c");
			return NULL;
		}
		if (i == 0 || !argv[i])
			return NULL;
		*ret_is_script = syntax->kind != PROGRAM_WRAPPER;
		if (*ret_is_script)
			return argv[i];
		argv += i;
	}
	return classify_program(argv[0]) == PROGRAM_OTHER ? argv[0] : NULL;
}

static int
take_word(char *const argv[], struct code_word *ret, const char **ret_line)
{
	bool is_script;
	const char *word = unwrap(argv, &is_script, ret_line);

	if (!word)
		return 0;
	ret->is_in_path = !is_script && !strchr(word, '/');
	ret->text = mem_strdup(word);
	return ret->text ? 0 : -ENOMEM;
}

/* A last command that needs expansions is split at whitespace and quotes, which is enough for its paths. */
static int
take_from_line(const char *line, struct code_word *ret)
{
	static const char separators[] = " \t\n'\"";
	const char *nested = NULL;
	struct shell_line l;
	int r = shell_line_parse(line, &l);

	if (r < 0)
		return r == -ENOMEM ? r : 0;
	for (const char *at = l.program; at && *(at += strspn(at, separators));
	     at += strcspn(at, separators))
		words_add_n(&l.words, at, strcspn(at, separators));
	if (l.words.failed)
		r = -ENOMEM;
	else if (l.words.len > 0)
		r = take_word(l.words.items, ret, &nested);
	shell_line_free(&l);
	return r;
}

int
code_word_find(char *const argv[], struct code_word *ret)
{
	int r;

	*ret = (struct code_word){0};
	r = take_word(argv, ret, &ret->line);
	return r == 0 && ret->line ? take_from_line(ret->line, ret) : r;
}
