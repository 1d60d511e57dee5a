/*
 * dotenv: the language of .env files, as dotenv, docker compose and foreman read it. Where these three
 * disagree, a value keeps what one of them would keep. The reader is a pure function of the text.
 *
 *   # comment
 *   export NAME = value            # a comment begins at a "#" behind a blank
 *   NAME="first\nsecond"           double quotes know \n \r \t \" \\ and \$
 *   NAME='as it is' NAME=`as it is`
 *
 * A value in quotes may span several lines. ${NAME} stays as it is, unless
 * dotenv_expand() is called.
 */
#ifndef BROOD_BASE_DOTENV_H
#define BROOD_BASE_DOTENV_H

#include <stddef.h>

#include "lib/util/str.h"

enum dotenv_item {
	DOTENV_END,
	DOTENV_PAIR, /* name and value */
	DOTENV_BAD, /* the line is invalid, for the reason in why */
};

/* Appends the value of a variable. Returns false if it is not set. */
typedef bool (*dotenv_lookup_fn)(const void *arg, const char *name, struct str *out);

struct dotenv {
	const char *at, *end; /* the rest of the text, which the caller owns */
	unsigned next_line;
	bool failed;
	dotenv_lookup_fn lookup;
	const void *lookup_arg;
	/* the last item: */
	unsigned line; /* where it begins, from 1 */
	struct str name, value;
	const char *why; /* DOTENV_BAD; of a pair: a doubt about its value, or NULL */
};

/* The text may hold any bytes. dotenv_done() frees what was read. */
void dotenv_init(struct dotenv *d, const char *text, size_t len);
/* From now on, expands ${NAME}, ${NAME:-default} and ${NAME-default} outside single quotes. $${ stands for
 * a literal ${, and so does \${ in double quotes. */
void dotenv_expand(struct dotenv *d, dotenv_lookup_fn lookup, const void *arg);
/* The next pair or line that cannot be read. Check dotenv_failed() at the end. */
enum dotenv_item dotenv_next(struct dotenv *d);
bool dotenv_failed(const struct dotenv *d); /* no memory */
void dotenv_done(struct dotenv *d);

#endif
