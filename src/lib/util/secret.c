/*
 * secret: replaces the values of expanded variables in messages with their names.
 */
#include "lib/util/secret.h"

#include <errno.h>
#include <string.h>

#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/words.h"

#define WORD_MAX 12 /* shorter runs of text may be ordinary words */

static struct words names, values;

int
secret_add(const char *name, size_t len, const char *value)
{
	if (strlen(value) < SECRET_LENGTH_MIN)
		return 0;
	for (size_t i = 0; i < values.len; i++)
		if (strcmp(values.items[i], value) == 0)
			return 0;
	words_add_n(&names, name, len);
	if (!names.failed)
		words_add(&values, value);
	if (!names.failed && !values.failed)
		return 0;
	if (names.len > values.len) {
		mem_free(names.items[--names.len]);
		names.items[names.len] = NULL;
	}
	names.failed = values.failed = false;
	return -ENOMEM;
}

const struct words *
secret_names(void)
{
	return &names;
}

const struct words *
secret_values(void)
{
	return &values;
}

/* Returns true if the value is an ordinary word, such as "worker", that the text at `at` does not use as part of a
 * path, URL or assignment. Replacing that would garble brood's own sentences. */
static bool
is_prose(const char *text, const char *at, const char *value)
{
	size_t len = strspn(value, "abcdefghijklmnopqrstuvwxyz");

	return len < WORD_MAX && value[len] == '\0' && (at == text || !strchr("/=:", at[-1])) &&
	       at[len] != '/' && at[len] != '@';
}

/* Returns how many bytes at `at` are the value, or 0. */
static size_t
match_length(const char *text, const char *at, const char *value)
{
	size_t n = 0;

	while (value[n] != '\0' && at[n] == value[n])
		n++;
	if (value[n] == '\0')
		return is_prose(text, at, value) ? 0 : n;
	return at[n] == '\0' && n >= WORD_MAX ? n : 0;
}

void
secret_mask(const char *text, struct str *out)
{
	for (const char *at = text; *at != '\0';) {
		size_t longest = 0, which = 0;

		for (size_t i = 0; i < values.len; i++) {
			size_t n = match_length(text, at, values.items[i]);

			if (n > longest) {
				longest = n;
				which = i;
			}
		}
		if (longest > 0)
			str_addf(out, "${%s}", names.items[which]);
		else
			str_add_char(out, *at);
		at += longest > 0 ? longest : 1;
	}
}

bool
secret_is_quoted(const char *value, const char *text)
{
	size_t len = strlen(text);

	for (size_t left = strlen(value); left >= SECRET_LENGTH_MIN; left--, value++)
		if (memmem(text, len, value, SECRET_LENGTH_MIN))
			return true;
	return false;
}
