/*
 * hint: finds common mistakes in values: comments after a value, quotes around it, "~", variables
 * and operators of a shell. It looks only at texts, and knows no key but command.
 */
#include <ctype.h>
#include <string.h>

#include "lib/util/blank.h"
#include "lib/util/quote.h"
#include "lib/util/str.h"
#include "lib/util/words.h"
#include "lib/conf/confparts.h"

/* Finds characters that look like a space and are none: editors and web pages put them into
 * files. */
static const char *
find_odd_blank(const char *text)
{
	const char *end = text + strlen(text);

	while (text < end && blank_odd(text, end) == 0)
		text++;
	return text < end ? text : NULL;
}

/* Returns the first " #" or " ;", or NULL. */
static const char *
find_comment(const char *text)
{
	for (; *text != '\0'; text++) {
		if ((text[0] == ' ' || text[0] == '\t') && (text[1] == '#' || text[1] == ';'))
			return text;
	}
	return NULL;
}

static size_t
name_length(const char *text)
{
	size_t n = 0;

	while (isalpha((unsigned char)text[n]) || text[n] == '_' ||
	       (n > 0 && isdigit((unsigned char)text[n])))
		n++;
	return n;
}

/* Returns the first $NAME without braces, or NULL. */
static const char *
find_variable(const char *text)
{
	for (; (text = strchr(text, '$')); text++) {
		if (text[1] == '$')
			text++;
		else if (name_length(text + 1) > 0)
			return text;
	}
	return NULL;
}

bool
hint_is_comment(const char *value)
{
	return find_comment(value) != NULL;
}

void
hint_warn_of_comment(const struct value *v)
{
	const struct key_type *type = v->key->type;
	const char *comment = find_comment(v->entry->value);
	struct place at = v->entry->value_at;

	/* Text under a label was generated from a command line, where a shell has removed any comment. */
	if (!comment || v->load->src->label ||
	    (type != &type_text && type != &type_path && type != &type_listen &&
	        type != &type_log && type != &type_patterns))
		return;
	at.col += (unsigned)(comment + 1 - v->entry->value);
	load_warning(v->load, &at,
	    "%s: \"%.40s\" is part of the value; if it is a comment, move it to its own line",
	    v->key->name, comment + 1);
}

bool
conf_add_hint(const char *value, struct str *out)
{
	size_t len = strlen(value);
	const char *at = find_comment(value);

	if (at) {
		str_addf(
		    out, "a comment stands alone on its line; use %.*s", (int)(at - value), value);
	} else if (find_odd_blank(value)) {
		str_add(out, "the value contains a no-break space; replace or remove it");
	} else if (len >= 2 && (value[0] == '"' || value[0] == '\'') &&
	           value[len - 1] == value[0]) {
		str_addf(
		    out, "the quotes are part of the value; use %.*s", (int)len - 2, value + 1);
	} else if (value[0] == '~' && (value[1] == '\0' || value[1] == '/')) {
		str_addf(out, "~ is not expanded; write ${HOME}%s", value + 1);
	} else if ((at = find_variable(value))) {
		len = name_length(at + 1);
		str_addf(out, "variables need braces; write %.*s${%.*s}%s", (int)(at - value),
		    value, (int)len, at + 1, at + 1 + len);
	} else {
		return false;
	}
	return true;
}

static void
add_words(struct str *out, char *const *argv)
{
	for (size_t i = 0; argv[i]; i++) {
		str_add(out, i > 0 ? " " : "");
		quote_add_word(out, argv[i]);
	}
}

static bool
is_and(const char *word)
{
	return word && (strcmp(word, "&&") == 0 || strcmp(word, ";") == 0);
}

/* Returns true if the command activates a virtual environment of Python: source venv/bin/activate. */
static bool
is_activation(char *const *argv)
{
	return (strcmp(argv[0], "source") == 0 || strcmp(argv[0], ".") == 0) && argv[1] &&
	       strcmp(path_base(argv[1]), "activate") == 0;
}

/* Writes a command without the activation of a virtual environment before it: the programs of the
 * environment work without that, if their path is given. */
static void
add_command(struct str *out, char *const *argv)
{
	const char *bin = argv[1];

	if (!is_activation(argv)) {
		add_words(out, argv);
		return;
	}
	argv += is_and(argv[2]) ? 3 : 2;
	if (argv[0] && strcmp(argv[0], "exec") == 0 && argv[1])
		argv++;
	if (!argv[0] || !strchr(argv[0], '/'))
		str_addf(out, "%.*s", (int)(path_base(bin) - bin), bin);
	if (argv[0])
		add_words(out, argv);
	else
		str_add(out, "PROGRAM");
}

/* Returns the shell to propose for a command: sh may have no "source". */
static const char *
shell_for(char *const *argv)
{
	for (; *argv; argv++)
		if (strcmp(*argv, "source") == 0)
			return "bash";
	return "sh";
}

/* "cd DIR && COMMAND": what it comes to without a shell. */
static void
add_directory_hint(char *const *argv, struct str *out)
{
	bool goes_on = argv[1] && is_and(argv[2]) && argv[3];

	str_addf(out, "cd needs a shell, and commands run without one; use directory = %s",
	    argv[1] ? argv[1] : "/path");
	if (goes_on) {
		str_add(out, " and command = ");
		add_command(out, argv + 3);
	}
}

bool
conf_add_command_hint(const struct conf_app *app, struct str *out)
{
	static const char *const words[] = {".", "source", "export", "set", "unset", "ulimit",
	    "eval", "if", "for", "while", "trap", "umask", ":", "("};
	char *const *argv = app->argv;
	size_t len = name_length(argv[0]);

	if (strcmp(argv[0], "cd") == 0) {
		add_directory_hint(argv, out);
		return true;
	}
	if (len > 0 && argv[0][len] == '=') {
		str_addf(out,
		    "NAME=value before a command needs a shell; put %.*s = %s in [env:%s]",
		    (int)len, argv[0], argv[0] + len + 1, app->name);
		if (argv[1]) {
			str_add(out, ", and command = ");
			add_words(out, argv + 1);
		}
		return true;
	}
	if (strcmp(argv[0], "exec") == 0 && argv[1]) {
		str_add(out, "exec needs a shell, and commands run without one; use command = ");
		add_words(out, argv + 1);
		return true;
	}
	if (is_activation(argv)) {
		str_add(out, "a virtual environment does not need to be activated; use command = ");
		add_command(out, argv);
		return true;
	}
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (strcmp(argv[0], words[i]) == 0) {
			str_addf(out, "%s needs a shell; use command = %s -c 'COMMANDS'", words[i],
			    shell_for(argv));
			return true;
		}
	}
	if (!argv[1] && strchr(argv[0], ' ')) {
		str_addf(out, "the quotes make it a single word; use command = %s", argv[0]);
		return true;
	}
	return conf_add_hint(argv[0], out);
}

/* The end of the word that begins at text; *ret_bare: nothing in it is quoted. */
static const char *
end_of_word(const char *text, bool *ret_bare)
{
	char quote = '\0';

	*ret_bare = true;
	for (; *text != '\0' && (quote || (*text != ' ' && *text != '\t')); text++) {
		if (*text == '\\' && quote != '\'' && text[1] != '\0') {
			*ret_bare = false;
			text++;
		} else if (quote ? *text == quote : *text == '"' || *text == '\'') {
			*ret_bare = false;
			quote = quote ? '\0' : *text;
		}
	}
	return text;
}

/* Returns true if a word is an operator of a shell: | && ; & or a redirection such as > 2>&1
 * >>file. */
static bool
is_operator(const char *word, size_t len)
{
	size_t digits = strspn(word, "012");

	if (digits < len && (word[digits] == '>' || (word[digits] == '<' && digits == 0)))
		return true;
	return len <= 2 && strspn(word, "|&;") >= len;
}

void
hint_warn_of_shell(struct load *l, const struct raw_entry *e)
{
	const char *text = e->value, *word = text, *end;
	struct place at = e->value_at;
	struct str quoted = {0};
	bool is_bare;

	if (text[0] == '[' && strchr("\"'", text[1 + strspn(text + 1, " \t")])) {
		load_warning(l, &at,
		    "%s: list syntax is not supported, so brackets and commas become part of "
		    "the arguments; separate arguments with spaces",
		    e->key);
		return;
	}
	/* No program has such a name, and conf_add_command_hint() says what to write. */
	if (word_begins(text, "source ") || word_begins(text, ". "))
		return;
	for (; *(word += strspn(word, " \t")) != '\0'; word = end) {
		end = end_of_word(word, &is_bare);
		at.col = e->value_at.col + (unsigned)(word - text);
		if (!is_bare)
			continue;
		if (*word == '#') {
			load_warning(l, &at,
			    "%s: \"%.40s\" is passed to the program as arguments; move a "
			    "comment to its own line",
			    e->key, word);
			return;
		}
		if (!is_operator(word, (size_t)(end - word)))
			continue;
		quote_add_word(&quoted, text);
		load_warning(l, &at,
		    "%s: \"%.*s\" is passed as an argument because there is no shell; for a "
		    "shell, use %s = %s -c %s; to pass it literally, put it in quotes",
		    e->key, (int)(end - word), word, e->key,
		    strstr(text, "source ") ? "bash" : "sh", str_text(&quoted));
		str_free(&quoted);
		return;
	}
	word = find_odd_blank(text);
	if (word) {
		at.col = e->value_at.col + (unsigned)(word - text);
		load_warning(l, &at,
		    "%s: a no-break space does not separate arguments; use a regular space",
		    e->key);
	}
}
