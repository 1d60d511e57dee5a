/*
 * procfile: reads the lines of a Procfile, for `brood run` and `brood import` alike.
 */
#include "lib/format/procfile.h"

#include <string.h>

#include "lib/util/blank.h"
#include "lib/util/lineiter.h"

static size_t
name_length(const char *line)
{
	size_t n = strspn(line, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");

	return line[n] == ':' ? n : 0;
}

static char *
cut_line(struct procfile_line *l)
{
	char *line = strsep(&l->rest, "\n");

	l->lines_read++;
	line[blank_trim(line, line + strlen(line)) - line] = '\0';
	return line;
}

static void
join_continued(struct procfile_line *l, char *line)
{
	for (size_t n = strlen(line); line[n - 1] == '\\' && l->rest; n += strlen(line + n)) {
		const char *next = cut_line(l);

		line[n - 1] = ' ';
		memmove(line + n, next, strlen(next) + 1);
		l->is_joined = true;
	}
}

struct procfile_line
procfile_lines_of(char *text)
{
	return (struct procfile_line){
	    .rest = text ? text + text_mark_length(text, strlen(text)) : NULL};
}

bool
procfile_next(struct procfile_line *l)
{
	while (l->rest) {
		char *line = cut_line(l), first = line[strspn(line, " \t")];
		size_t n = name_length(line);

		if (first == '\0' || first == '#')
			continue;
		l->number = l->lines_read;
		l->is_joined = false;
		l->name = n > 0 ? line : NULL;
		l->command = strchr(line, '\0');
		if (l->name) {
			join_continued(l, line);
			line[n] = '\0';
			l->command = line + n + 1;
			l->command += blank_skip(l->command, strchr(l->command, '\0')) - l->command;
		}
		return true;
	}
	return false;
}
