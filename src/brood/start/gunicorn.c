/*
 * gunicorn: see the header.
 */
#include "brood/start/gunicorn.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/words.h"

#define DEFAULT_FILE "gunicorn.conf.py"

/* Returns the value of an option such as "-b X", "-bX", "--bind X" or "--bind=X", or NULL if *arg is another word. */
static const char *
option_value(char *const *arg, const char *letter, const char *name)
{
	size_t len = strlen(name);

	if (strcmp(*arg, letter) == 0 || strcmp(*arg, name) == 0)
		return arg[1] ? arg[1] : "";
	if (strncmp(*arg, name, len) == 0 && (*arg)[len] == '=')
		return *arg + len + 1;
	return word_begins(*arg, letter) ? *arg + strlen(letter) : NULL;
}

/* Returns true if a line of the file sets the variable "bind". */
static bool
file_binds(const char *path)
{
	FILE *f = fopen(path, "re");
	char line[256];
	bool begins = true, found = false;

	while (f && !found && fgets(line, sizeof(line), f)) {
		const char *p = line + strlen("bind");

		if (begins && word_begins(line, "bind")) {
			p += strspn(p, " \t");
			found = *p == '=';
		}
		begins = strchr(line, '\n') != NULL;
	}
	if (f)
		(void)fclose(f);
	return found;
}

/* Looks in one line of options for an option that names an address. */
static bool
text_binds(const char *text)
{
	for (const char *p = text; (p = strstr(p, "-b")); p += 2)
		if (p == text || isspace((unsigned char)p[-1]))
			return true;
	return strstr(text, "--bind") != NULL;
}

bool
gunicorn_names_address(char *const *argv)
{
	const char *port = getenv("PORT"), *args = getenv("GUNICORN_CMD_ARGS");
	const char *file = DEFAULT_FILE;

	while (*argv && strcmp(path_base(*argv), "gunicorn") != 0)
		argv++;
	if (!*argv)
		return false;
	if ((port && *port) || (args && text_binds(args)))
		return true;
	for (argv++; *argv; argv++) {
		const char *value = option_value(argv, "-c", "--config");

		if (option_value(argv, "-b", "--bind"))
			return true;
		if (value)
			file = word_begins(value, "file:") ? value + strlen("file:") : value;
	}
	return file_binds(file);
}
