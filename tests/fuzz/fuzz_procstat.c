/*
 * fuzz_procstat: any text as /proc/PID/stat. A process chooses its own name, which may contain spaces,
 * parentheses and newlines. No name may change the fields that follow it.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/procfs.h"

#define FIELDS "S 7 1 1 0 -1 64 0 0 0 0 1 2 3 4 20 0 5 0 100 4096 9 0"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup(size > 0 ? (const char *)data : "", size), *line = NULL;
	struct procfs_stat st;

	if (!text || asprintf(&line, "42 (%s) " FIELDS "\n", text) < 0)
		abort();
	(void)procfs_parse_stat(text, &st); /* may fail, but must stay within the text */
	if (procfs_parse_stat(line, &st) != 0 || st.state != 'S' || st.parent != 7 ||
	    st.cpu_ticks != 10 || st.threads != 5 || st.rss_pages != 9)
		abort();
	free(line);
	free(text);
	return 0;
}
