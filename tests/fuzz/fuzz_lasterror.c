/*
 * fuzz_lasterror: whatever a program prints or writes to its own log, its error is one short line that is safe
 * to show.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/util/lineiter.h"
#include "lib/util/str.h"
#include "lib/log/linelevel.h"
#include "lib/log/log.h"
#include "lib/client/lasterror.h"
#include "lib/client/member.h"
#include "brood/logs/ownlog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
assert_safe(const char *line)
{
	if (strlen(line) > LASTERROR_BYTES_MAX || !utf8_is_valid(line, strlen(line)))
		abort();
	for (; *line; line++)
		if ((uint8_t)*line < ' ' && *line != '\t')
			abort();
}

static void
search_as_file(const uint8_t *data, size_t size)
{
	int fd = memfd_create("log", MFD_CLOEXEC);
	char path[32];
	json_t *found;

	if (fd < 0 || write(fd, data, size) != (ssize_t)size)
		abort();
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	found = ownlog_search_file(path, 0, 1);
	assert_safe(text_of(json_object_get(found, "last_error"), "line"));
	assert_safe(text_of(json_array_get(json_object_get(found, "log"), 0), "line"));
	json_decref(found);
	(void)close(fd);
}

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
	assert_safe(str_text(&error));
	str_free(&error);
	json_decref(record);
	search_as_file(data, size);
	return 0;
}
