/*
 * whylog: feeds the lines of the log files, and then the master's newer ones, to a search for errors.
 */
#include "brood/commands/whylog.h"

#include <string.h>

#include "brood/logs/logplace.h"
#include "brood/logs/logstore.h"
#include "lib/client/instance.h"
#include "lib/client/lasterror.h"
#include "lib/client/member.h"
#include "lib/client/target.h"
#include "lib/util/clock.h"

/* Shared by the files of standard output and standard error. */
#define TAIL_BYTES (8 * 1024 * 1024)
#define TAIL_LINES 20000
#define JOINED_MAX (128 * 1024)

struct scan {
	struct log_search search;
	struct logfilter filter;
	char file_end[2]
	             [LOGLINE_TIME_LEN + 1]; /* by stream: the time of the last line from a file */
	struct str joined; /* the pieces of a line of JSON that log_line_max has split */
};

static bool
keep_record(void *records, const char *method, const json_t *record)
{
	if (strcmp(method, "log") == 0)
		(void)json_array_append_new(records, json_deep_copy(record));
	return true;
}

static void
scan_line(struct scan *s, const struct logline *line)
{
	const char *text = line->text;

	if (s->joined.len > 0 || (line->is_partial && *text == '{')) {
		str_add(&s->joined, text);
		if (line->is_partial && s->joined.len < JOINED_MAX)
			return;
		text = str_text(&s->joined);
	}
	if (!line->is_lost)
		lasterror_search_add(&s->search, line->time, line->slot, line->is_stderr, text);
	str_reset(&s->joined);
}

/* Returns the time after which the master has every line, or "" if it has none. It skips lines in a flood. */
static const char *
find_memory_start(const json_t *records)
{
	size_t i = json_array_size(records);

	while (i > 1 && !json_object_get(json_array_get(records, i - 1), "skipped"))
		i--;
	return text_of(json_array_get(records, i - 1), "time");
}

static void
scan_files(struct scan *s, const char *instance, const json_t *files, const char *until)
{
	struct logstore *store = json_array_size(files) > 0 ? logstore_new(&s->filter) : NULL;
	char deleted[LOGLINE_TIME_LEN + 1];
	const struct logline *line;
	const json_t *file;
	size_t i;

	if (!store)
		return;
	logplace_get_deletion(instance, deleted);
	json_array_foreach(files, i, file)
	{
		struct logstore_app app = {.instance = instance,
		    .app = text_of(file, "app"),
		    .slot = TARGET_ALL_SLOTS,
		    .path = text_of(file, "path"),
		    .stream = text_of(file, "stream"),
		    .after = deleted,
		    .until = until};

		(void)logstore_add(store, &app);
	}
	s->filter.tail_bytes = TAIL_BYTES / json_array_size(files);
	(void)logstore_rewind(store, TAIL_LINES / json_array_size(files));
	for (; (line = logstore_peek(store, &instance)); logstore_take(store)) {
		scan_line(s, line);
		memcpy(s->file_end[line->is_stderr], line->time, LOGLINE_TIME_LEN);
	}
	logstore_free(store);
}

json_t *
whylog_search(const struct instance *in, const char *app, uint64_t deadline_us)
{
	struct scan s = {.filter.level = -1};
	json_t *records = json_array(), *result, *record;
	struct logline line;
	const char *start;
	size_t i;

	client_on_notification(in->client, keep_record, records);
	result = client_call(in->client, "logs",
	    json_pack("{s:s, s:i}", "app", app, "lines", CLIENT_REPLAY_MAX), deadline_us, NULL);
	client_on_notification(in->client, NULL, NULL);
	clock_format_wall(clock_wall_ms() - LASTERROR_AGE_MS, s.filter.since);
	start = find_memory_start(records);
	if (!*start || strcmp(start, s.filter.since) >= 0)
		scan_files(&s, in->name, json_object_get(result, "files"), start);
	json_array_foreach(records, i, record)
	{
		logline_from_record(record, &line);
		if (strcmp(line.time, s.file_end[line.is_stderr]) > 0 &&
		    logfilter_passes(&s.filter, &line))
			scan_line(&s, &line);
	}
	json_decref(records);
	json_decref(result);
	str_free(&s.joined);
	return lasterror_search_finish(&s.search);
}
