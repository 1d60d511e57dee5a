/*
 * words: see the header.
 */
#include "lib/util/words.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/array.h"
#include "lib/util/mem.h"

bool
words_are_equal(char *const *a, char *const *b)
{
	if (!a || !b)
		return a == b;
	while (*a && *b && strcmp(*a, *b) == 0)
		a++, b++;
	return !*a && !*b;
}

const char *
environ_get(char *const *list, const char *name, size_t len)
{
	for (; list && *list; list++)
		if (strncmp(*list, name, len) == 0 && (*list)[len] == '=')
			return *list + len + 1;
	return NULL;
}

bool
words_is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\v' || c == '\f';
}

void
words_free(struct words *w)
{
	for (size_t i = 0; i < w->len; i++)
		mem_free(w->items[i]);
	mem_free(w->items);
	*w = (struct words){0};
}

static void
insert(struct words *w, size_t at, char *word)
{
	if (!word || ARRAY_RESIZE(w->items, w->len + 2) < 0) {
		mem_free(word);
		w->failed = true;
		return;
	}
	memmove(w->items + at + 1, w->items + at, (w->len - at) * sizeof(*w->items));
	w->items[at] = word;
	w->items[++w->len] = NULL;
}

void
words_add_n(struct words *w, const char *word, size_t len)
{
	insert(w, w->len, mem_strndup(word, len));
}

void
words_add(struct words *w, const char *word)
{
	words_add_n(w, word, strlen(word));
}

void
words_insert(struct words *w, size_t at, const char *word)
{
	insert(w, at < w->len ? at : w->len, mem_strndup(word, strlen(word)));
}

void
words_add_from(struct words *w, const struct words *from, size_t i)
{
	w->failed |= from->failed;
	for (; i < from->len; i++)
		words_add(w, from->items[i]);
}

/* --- one word ---------------------------------------------------------------------------------- */

bool
word_is(const char *word, const char *const *list)
{
	while (*list && strcmp(word, *list) != 0)
		list++;
	return *list;
}

bool
word_matches(const char *word, const char *const *patterns)
{
	for (; patterns && *patterns; patterns++)
		if (fnmatch(*patterns, word, 0) == 0)
			return true;
	return false;
}

bool
word_begins(const char *word, const char *with)
{
	return strncmp(word, with, strlen(with)) == 0;
}

bool
word_ends(const char *word, const char *with)
{
	size_t n = strlen(word), m = strlen(with);

	return n >= m && strcmp(word + n - m, with) == 0;
}

bool
word_is_text(const char *word)
{
	for (; *word; word++)
		if (((unsigned char)*word < 0x20 && !strchr("\t\r\n", *word)) || *word == 0x7F)
			return false;
	return true;
}

const char *
path_base(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static int
compare_words(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

void
words_sort_unique(struct words *w)
{
	size_t len = 1;

	if (w->len == 0)
		return;
	qsort((void *)w->items, w->len, sizeof(*w->items), compare_words);
	for (size_t i = 1; i < w->len; i++) {
		if (strcmp(w->items[i], w->items[len - 1]) == 0)
			mem_free(w->items[i]);
		else
			w->items[len++] = w->items[i];
	}
	w->items[len] = NULL;
	w->len = len;
}
