/*
 * Searches a command and the files that it names for a variable. Text is split wherever a shell or
 * an option would end a path, and the previous word tells what kind of file to expect.
 */
#include "lib/cmdline/mentions.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cmdline/classify.h"
#include "lib/cmdline/filesystem.h"
#include "lib/linux/script.h"
#include "lib/util/pathsearch.h"
#include "lib/util/str.h"
#include "lib/util/words.h"

#define SEPARATORS     " \t\r\n=;'\"()<>|&`"
#define FILE_BYTES_MAX ((size_t)256 * 1024)
#define FILES_MAX      16 /* these two bound the time that a search takes */
#define LOOKUPS_MAX    64

struct search {
	const char *name;
	const char *path_list; /* NULL if a word without a slash is not a command */
	struct words files; /* shell scripts, in the order in which they were found */
	char directory[PATH_MAX]; /* follows `cd` */
	char previous[32]; /* the last word, apart from short options other than a shell's -c */
	unsigned lookups;
	bool found;
};

static bool
locate(struct search *s, struct path_search *p, mode_t type)
{
	struct stat st;

	if (s->lookups++ >= LOOKUPS_MAX)
		return false;
	while (path_search_next(p))
		if (stat(p->path, &st) == 0 && (st.st_mode & S_IFMT) == type)
			return true;
	return false;
}

static void
search_env_file(struct search *s, const char *word, bool is_optional)
{
	struct path_search p = {.name = word, .list = "", .base = s->directory};
	struct str text = {0};

	if (!locate(s, &p, S_IFREG))
		s->found |= !is_optional || strchr(word, '$');
	else if (files_of_system.read(NULL, p.path, FILE_BYTES_MAX, &text) < 0 ||
	         strstr(str_text(&text), s->name))
		s->found = true;
	str_free(&text);
}

/* is_script: a shell reads the file, whatever its first line says. */
static void
add_script(struct search *s, const char *word, bool is_script)
{
	struct path_search p = {
	    .name = word, .list = is_script ? "" : s->path_list, .base = s->directory};
	struct script script;
	int r;

	if ((!p.list && !strchr(word, '/')) || s->files.len == FILES_MAX || !locate(s, &p, S_IFREG))
		return;
	r = script_read(p.path, &script);
	if (r == 1 ? classify_program(script.interpreter) == PROGRAM_SHELL : is_script)
		words_add(&s->files, p.path);
	else if (r < 0 && access(p.path, X_OK) == 0)
		s->found = true;
}

static void
follow_word(struct search *s, const char *word)
{
	static const char *const readers[] = {".", "source", NULL};
	struct path_search p = {.name = word, .list = "", .base = s->directory};
	bool is_read =
	    word_is(s->previous, readers) || classify_program(s->previous) == PROGRAM_SHELL;

	if (word_begins(s->previous, "--env-file"))
		search_env_file(s, word, word_ends(s->previous, "-if-exists"));
	else if (strcmp(s->previous, "cd") == 0 && locate(s, &p, S_IFDIR))
		memcpy(s->directory, p.path, sizeof(s->directory));
	else if (*word != '-')
		add_script(s, word, is_read);
	if (word_begins(word, "#!"))
		s->previous[0] = '\0';
	else if (*word != '-' || word[1] == '-' || word_ends(word, "c"))
		(void)snprintf(s->previous, sizeof(s->previous), "%s", path_base(word));
}

static void
search_text(struct search *s, const char *text)
{
	char word[PATH_MAX];

	s->found |= strstr(text, s->name) != NULL;
	for (size_t len; !s->found && (len = strcspn(text += strspn(text, SEPARATORS), SEPARATORS));
	     text += len) {
		(void)snprintf(word, sizeof(word), "%.*s", (int)len, text);
		follow_word(s, word);
	}
}

bool
mentions_variable(const struct mentions_command *command, const char *name)
{
	enum program_kind kind = classify_program(command->argv[0]);
	struct search s = {.name = name, .path_list = command->path_list};

	(void)snprintf(s.directory, sizeof(s.directory), "%s", command->directory);
	add_script(&s, command->argv[0], false);
	(void)snprintf(s.previous, sizeof(s.previous), "%s", path_base(command->argv[0]));
	if (kind != PROGRAM_SHELL && kind != PROGRAM_WRAPPER)
		s.path_list = NULL;
	for (char *const *word = command->argv + 1; *word; word++)
		search_text(&s, *word);
	s.path_list = NULL;
	search_text(&s, command->inner);
	for (size_t i = 0; i < s.files.len && !s.found; i++) {
		struct str text = {0};

		s.found = files_of_system.read(NULL, s.files.items[i], FILE_BYTES_MAX, &text) < 0;
		s.previous[0] = '\0';
		search_text(&s, str_text(&text));
		str_free(&text);
	}
	s.found |= s.files.failed;
	words_free(&s.files);
	return s.found;
}
