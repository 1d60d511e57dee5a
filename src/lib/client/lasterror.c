/*
 * lasterror: the last error wins. In a chain of Java exceptions, that is the root cause.
 */
#include "lib/client/lasterror.h"

#include <string.h>

#include "lib/util/clock.h"
#include "lib/util/lineiter.h"
#include "lib/util/str.h"
#include "lib/util/words.h"
#include "lib/log/linelevel.h"
#include "lib/log/log.h"
#include "lib/proto/jsonparse.h"
#include "lib/client/member.h"
#include "lib/client/rpcclient.h"
#include "lib/client/when.h"

#define LOG_AGE_MS   300000
#define LOG_ENTRIES  3
#define NODE_TRAILER "Node.js v" /* ends the report of an uncaught exception */

/* Returns true for a line that only says that the program has failed, or is a warning without a level. */
static bool
is_boilerplate(const char *line, size_t len)
{
	static const char *const phrases[] = {"(Use `node --trace-", "Warning: ", "npm ERR!",
	    "npm error", "ELIFECYCLE", "error Command failed", "Worker failed to boot",
	    "App failed to load", "Shutting down: Master", ") exited with code ", "Picked up "};

	for (size_t i = 0; i < sizeof(phrases) / sizeof(*phrases); i++)
		if (memmem(line, len, phrases[i], strlen(phrases[i])))
			return true;
	return word_begins(line, NODE_TRAILER) || word_begins(line, "exit status ");
}

/* Advances run, and returns true if the line states an error, rather than continuing one. */
static bool
states_error(struct linelevel_run *run, const char *line, size_t len)
{
	return linelevel_next(run, line, len) == LOG_LEVEL_ERROR && run->is_heading &&
	       !is_boilerplate(line, len);
}

const char *
lasterror_find(const char *text)
{
	struct linelevel_run run = {0};
	const char *found = NULL;

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);)
		if (states_error(&run, l.text, l.len))
			found = l.text;
	return found;
}

/* Returns the last line without a level, such as "sh: 1: gunicorn: not found", or NULL. */
static const char *
find_plain_line(const char *text)
{
	struct linelevel_run run = {0};
	const char *found = NULL;

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);)
		if (linelevel_next(&run, l.text, l.len) < 0 && run.trace.last == BACKTRACE_TEXT &&
		    !is_boilerplate(l.text, l.len))
			found = l.text;
	return found;
}

/* Appends the message and the error of a JSON log line, as pino, winston, slog and zap name them. */
static void
add_json_message(struct str *out, const char *line, size_t len)
{
	static const char *const members[] = {"msg", "message", "err", "error"};
	json_t *record = jsonparse(line, len, 0, NULL);

	for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
		const json_t *v = json_object_get(record, members[i]);
		const char *text = json_is_string(v) ? json_string_value(v) : text_of(v, "message");

		if (!strstr(str_text(out), text))
			str_addf(out, "%s%s", out->len > 0 ? ": " : "", text);
	}
	json_decref(record);
}

/* Appends the first line of text. */
static void
add_error_line(struct str *out, const char *text)
{
	struct str message = {0}, safe = {0};
	size_t len = strcspn(text, "\n");

	add_json_message(&message, text, len);
	if (message.len > 0)
		text = str_text(&message);
	text += strspn(text, " \t\n");
	str_add_escaped(&safe, text, strcspn(text, "\n"));
	len = safe.len <= LASTERROR_BYTES_MAX ? safe.len : LASTERROR_BYTES_MAX - strlen("...");
	while (len > 0 && !utf8_is_valid(safe.data, len))
		len--;
	str_addf(out, "%.*s%s", (int)len, str_text(&safe), len < safe.len ? "..." : "");
	str_free(&message);
	str_free(&safe);
}

static const char *
find_exit_error(const json_t *record)
{
	const char *words = text_of(record, "last_words"), *output = text_of(record, "last_output");
	const json_t *has_stack = json_object_get(record, "has_stack");
	const char *line;

	/* The master has put the stuck thread first. Before 0.5.0, only the text says so. */
	if (has_stack ? json_is_true(has_stack) : word_begins(words, "Blocked in "))
		return words;
	if (strcmp(text_of(record, "signal"), "KILL") == 0)
		return NULL;
	line = strstr(words, "\n" NODE_TRAILER) ? NULL : lasterror_find(output);
	if (!line)
		line = lasterror_find(words);
	if (!line)
		line = find_plain_line(words);
	return line ? line : find_plain_line(output);
}

bool
lasterror_of_exit(struct str *out, const json_t *record)
{
	const char *line = find_exit_error(record);

	if (line)
		add_error_line(out, line);
	return line != NULL;
}

struct log_search {
	struct linelevel_run runs[64][2]; /* by slot and stream, because their lines interleave */
	json_t *entries; /* by their text without digits, oldest first */
	json_t *last_error; /* one of them, or NULL */
};

/* Lines that differ only in numbers, such as a time or an ID, share an entry, which shows the latest. */
static void
keep_entry(struct log_search *s, const json_t *record, bool is_error)
{
	struct str line = {0}, key = {0};
	json_t *entry;

	add_error_line(&line, text_of(record, "line"));
	str_add_char(&key, is_error ? 'E' : '-');
	for (const char *c = str_text(&line); *c; c++)
		if (*c < '0' || *c > '9')
			str_add_char(&key, *c);
	entry =
	    json_pack("{s:s, s:s, s:I}", "line", str_text(&line), "time", text_of(record, "time"),
	        "count", number_of(json_object_get(s->entries, str_text(&key)), "count") + 1);
	if (is_error) {
		json_decref(s->last_error);
		s->last_error = json_incref(entry);
	}
	(void)json_object_del(s->entries, str_text(&key));
	(void)json_object_set_new(s->entries, str_text(&key), entry);
	str_free(&line);
	str_free(&key);
}

static bool
on_log_record(void *arg, const char *method, const json_t *record)
{
	struct log_search *s = arg;
	size_t slot = (size_t)number_of(record, "slot") % (sizeof(s->runs) / sizeof(*s->runs));
	bool is_stderr = strcmp(text_of(record, "stream"), "err") == 0;
	struct linelevel_run *run = &s->runs[slot][is_stderr];
	const char *line = text_of(record, "line");
	bool is_error = states_error(run, line, strlen(line));
	bool is_notable = run->is_heading ? run->level <= LOG_LEVEL_WARN
	                                  : is_stderr && run->trace.last == BACKTRACE_TEXT;
	uint64_t ms;

	if (strcmp(method, "log") == 0 && is_notable &&
	    when_parse(text_of(record, "time"), &ms) == 0 && ms + LOG_AGE_MS >= clock_wall_ms())
		keep_entry(s, record, is_error);
	return true;
}

json_t *
lasterror_read_log(struct client *c, const char *app, uint64_t deadline_us)
{
	struct log_search s = {.entries = json_object()};
	json_t *others = json_array(), *entry;
	const char *key;

	client_replay(c, "logs", app, deadline_us, on_log_record, &s);
	json_object_foreach(s.entries, key, entry)
	{
		if (entry != s.last_error)
			(void)json_array_append(others, entry);
		if (json_array_size(others) > LOG_ENTRIES)
			(void)json_array_remove(others, 0);
	}
	json_decref(s.entries);
	return json_pack("{s:o*, s:o}", "last_error", s.last_error, "log", others);
}
