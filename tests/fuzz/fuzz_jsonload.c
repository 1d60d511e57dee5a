/*
 * fuzz_jsonload: whatever the text, the parser for the answers of masters finds what jansson finds.
 */
#include <stdint.h>
#include <stdlib.h>

#include "lib/proto/jsonload.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	json_t *wanted = json_loadb(text, size, JSON_REJECT_DUPLICATES, NULL);
	json_t *got = json_load_object(text, size);

	if (json_is_object(wanted) ? !json_equal(wanted, got) : got != NULL)
		abort();
	json_decref(wanted);
	json_decref(got);
	return 0;
}
