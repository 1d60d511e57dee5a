/*
 * fuzz_dotenv: any bytes as a .env file. Reading ends, lines only go up, each name and value can stand
 * in an environment, and each line that is left out has a reason.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/format/dotenv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(what)                                                        \
	do {                                                                 \
		if (!(what)) {                                               \
			(void)fprintf(stderr, "does not hold: %s\n", #what); \
			abort();                                             \
		}                                                            \
	} while (0)

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* A copy of that size, so that a byte too far is seen. */
	char *text = malloc(size ? size : 1);
	enum dotenv_item item;
	unsigned line = 0;
	struct dotenv d;

	REQUIRE(text);
	if (size > 0)
		memcpy(text, data, size);
	dotenv_init(&d, text, size);
	while ((item = dotenv_next(&d)) != DOTENV_END) {
		REQUIRE(d.line > line);
		line = d.line;
		REQUIRE(item == DOTENV_PAIR || d.why);
		REQUIRE(item == DOTENV_BAD || (d.name.len > 0 && !strpbrk(d.name.data, "= \t\n")));
		REQUIRE(item == DOTENV_BAD || strlen(str_text(&d.value)) == d.value.len);
	}
	REQUIRE(!dotenv_failed(&d) && d.at == d.end);
	dotenv_done(&d);
	free(text);
	return 0;
}
