/*
 * fuzz_statusline: a health check skips the same interim responses, however the input is split into reads.
 */
#include <stdint.h>
#include <stdlib.h>

#include "broodd/probe/response.h"

#define INPUT_MAX 4096

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	struct interim whole = {0}, pieces = {0};
	struct response response;
	size_t at = 0;

	if (size == 0 || size > INPUT_MAX)
		return 0;
	for (size_t end = 1; end <= size; end++)
		at += response_skip_interim(&pieces, text + at, end - at);
	if (at != response_skip_interim(&whole, text, size))
		abort();
	response = response_judge(text + at, size - at, "/");
	if (response.passes && (response.status < 200 || response.status > 399))
		abort();
	return 0;
}
