/*
 * manual: finds the text that the build rendered from man/, and prints a page or one key's entry.
 */
#include "brood/cli/manual.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/client/sibling.h"

#define ENTRY_INDENT 5 /* mandoc's left margin, where the heading of a key starts */

/* Opens the page PREFIXNAME, in whichever section it is. */
static FILE *
open_page(const char *dir, const char *prefix, const char *name)
{
	char path[PATH_MAX];
	FILE *page = NULL;

	for (int section = 1; !page && section <= 8; section++) {
		int len =
		    snprintf(path, sizeof(path), "%s/%s%s.%d.txt", dir, prefix, name, section);

		if (len > 0 && (size_t)len < sizeof(path))
			page = fopen(path, "re");
	}
	return page;
}

static bool
show_page(const char *dir, const char *topic)
{
	static const char *const prefixes[] = {"", "brood-", "brood."};
	FILE *page = NULL;
	int c;

	for (size_t i = 0; !page && i < sizeof(prefixes) / sizeof(*prefixes); i++)
		page = open_page(dir, prefixes[i], topic);
	if (!page)
		return false;
	if (isatty(STDOUT_FILENO) && dup2(fileno(page), STDIN_FILENO) >= 0)
		(void)execl("/bin/sh", "sh", "-c",
		    "eval \"${PAGER:-$(command -v less || command -v more || echo cat)}\"",
		    (char *)NULL);
	while ((c = getc(page)) != EOF)
		(void)putchar(c);
	(void)fclose(page);
	return true;
}

/* Prints every entry for the key under the title of its section, since some keys have several. */
static bool
show_key(const char *dir, const char *key)
{
	FILE *page = open_page(dir, "brood.", "conf");
	char line[512], title[sizeof(line)] = "";
	size_t len = strlen(key);
	bool found = false, in_entry = false, has_body = false;

	if (!page)
		return false;
	while (fgets(line, sizeof(line), page)) {
		size_t indent = strspn(line, " ");
		const char *text = line + indent;

		if (indent > ENTRY_INDENT) {
			has_body = true;
		} else if (*text != '\n') {
			/* Consecutive headings share one description. */
			in_entry = in_entry && !has_body;
			if (indent == 0)
				(void)snprintf(title, sizeof(title), "%s", line);
		}
		if (indent == ENTRY_INDENT && strncmp(text, key, len) == 0 &&
		    strncmp(text + len, " = ", 3) == 0) {
			(void)fputs(title, stdout);
			found = in_entry = true;
			has_body = false;
		}
		if (in_entry)
			(void)fputs(line, stdout);
	}
	(void)fclose(page);
	return found;
}

bool
manual_show(const char *topic)
{
	/* An installation, the npm package, and a build tree. */
	static const char *const beside[] = {
	    "../share/brood/manual", "../../share/brood/manual", "man", NULL};
	char *dir = sibling_find(NULL, beside, PKGDATADIR "/manual");
	bool found = false;

	if (dir && strncmp(topic, "conf.", 5) == 0)
		found = show_key(dir, topic + 5);
	else if (dir && !strchr(topic, '/'))
		found = show_page(dir, topic) || show_key(dir, topic);
	free(dir);
	return found;
}
