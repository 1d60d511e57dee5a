/*
 * fuzz_lasterror: whatever a program prints, its error is one short line that is safe to show.
 */
#include <stdint.h>
#include <stdlib.h>

#include "lib/util/lineiter.h"
#include "lib/util/str.h"
#include "lib/log/linelevel.h"
#include "lib/log/log.h"
#include "lib/client/lasterror.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	json_t *record = json_pack("{s:o*}", "last_words", json_stringn_nocheck(text, size));
	struct linelevel_run run = {0};
	struct str error = {0};

	/* The master classifies raw lines, which have no terminator. */
	for (struct line_iter l = line_iter_of(text, size); line_iter_next(&l);)
		if (linelevel_next(&run, l.text, l.len) >= LOG_LEVEL_MAX)
			abort();
	(void)lasterror_of_exit(&error, record);
	if (error.len > LASTERROR_BYTES_MAX || !utf8_is_valid(str_text(&error), error.len))
		abort();
	for (size_t i = 0; i < error.len; i++)
		if ((uint8_t)error.data[i] < ' ' && error.data[i] != '\t')
			abort();
	str_free(&error);
	json_decref(record);
	return 0;
}
