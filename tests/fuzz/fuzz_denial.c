/* fuzz_denial: any text as a worker's last words. A path that is found must come from the text. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/format/denial.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup(size > 0 ? (const char *)data : "", size);
	struct denial d;

	if (!text)
		abort();
	if (denial_find(text, &d) && (!strstr(text, d.path) || (d.path[0] && d.port > 0)))
		abort();
	free(text);
	return 0;
}
