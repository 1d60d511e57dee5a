/*
 * fuzz_needles: the first line is a pattern. If it matches the rest, the rest contains one of its needles.
 */
#include <regex.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "brood/logs/needles.h"

#define COMPILED_BYTES_MAX 16 /* regcomp() can take exponential time */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *pattern = size > 0 ? strndup((const char *)data, size) : NULL;
	char *text = pattern ? strchr(pattern, '\n') : NULL;
	struct needles needles;
	regex_t regex;

	if (text) {
		*text++ = '\0';
		needles = needles_of_pattern(pattern);
		if (strlen(pattern) <= COMPILED_BYTES_MAX && !strpbrk(pattern, "3456789") &&
		    regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) == 0) {
			if (regexec(&regex, text, 0, NULL, 0) == 0 &&
			    !needles_may_match(&needles, text))
				abort();
			regfree(&regex);
		}
	}
	free(pattern);
	return 0;
}
