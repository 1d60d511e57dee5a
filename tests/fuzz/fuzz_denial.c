/* fuzz_denial: any text as a line of a worker's output. A path that is found must come from the text. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/format/denial.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup(size > 0 ? (const char *)data : "", size);
	struct denial d = {0};

	if (!text)
		abort();
	if (denial_read(&d, text, strlen(text)) &&
	    (!strstr(text, d.path) || (d.path[0] && d.port > 0)))
		abort();
	free(text);
	return 0;
}
