/*
 * fuzz_threaddump: any output of a worker gives a bounded number of threads, whose text is safe to print.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/proto/threaddump.h"
#include "lib/util/lineiter.h"
#include "lib/util/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct threaddump d = {.keep = 2};
	struct str text = {0};
	json_t *threads;

	threaddump_add_thread(&d, THREADDUMP_RBSPY, "first", 0, false);
	for (struct line_iter l = line_iter_of((const char *)data, size); line_iter_next(&l);)
		threaddump_feed(&d, l.text, l.len);
	threads = threaddump_finish(&d);
	threaddump_add_culprit(&text, json_array_get(threads, 0));
	threaddump_add_frames(&text, json_array_get(threads, 0), THREADDUMP_FRAMES_MAX);
	if (json_array_size(threads) > d.keep || !utf8_is_valid(str_text(&text), text.len) ||
	    strchr(str_text(&text), '\033'))
		abort();
	str_free(&text);
	json_decref(threads);
	return 0;
}
