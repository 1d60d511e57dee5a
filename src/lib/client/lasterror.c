/*
 * lasterror: the last error wins. In a chain of Java exceptions, that is the root cause.
 */
#include "lib/client/lasterror.h"

#include <ctype.h>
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

#define LOG_ENTRIES  3
#define ENTRIES_MAX  256
#define KEPT_BYTES   (128 * 1024) /* of errors, and of other lines; parsing JSON is slow */
#define MESSAGE_MAX  100 /* bytes of a JSON member that another one follows */
#define NODE_TRAILER "Node.js v" /* ends the report of an uncaught exception */

/* Returns true if the line logs a request with a status below 400, as in `"GET / HTTP/1.1" 200`. Only a level
 * before the method counts, because the rest is the client's text. */
static bool
logs_success(const char *line, size_t len)
{
	static const char *const methods[] = {
	    "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"};
	const char *path = memmem(line, len, " /", 2), *end = line + len, *at;
	size_t i = 0, count = sizeof(methods) / sizeof(*methods);
	int level;

	while (path && i < count &&
	       !memmem(line, (size_t)(path - line), methods[i], strlen(methods[i])))
		i++;
	if (!path || i == count || *line == '{')
		return false;
	level = linelevel_find(line, (size_t)(path - line));
	at = memmem(path, (size_t)(end - path), "HTTP/", strlen("HTTP/"));
	at = at ? at : path + 1;
	at = memchr(at, ' ', (size_t)(end - at));
	return (level < 0 || level > LOG_LEVEL_WARN) && at && end - at > 3 && at[1] >= '1' &&
	       at[1] <= '3' && isdigit((uint8_t)at[2]) && isdigit((uint8_t)at[3]) &&
	       (at + 4 == end || at[4] == ' ' || at[4] == ')');
}

/* Rails logs "FATAL -- : [ID]", and the exception on the next line. */
static bool
lacks_message(const char *line, size_t len)
{
	const char *at = memmem(line, len, " -- :", strlen(" -- :")), *end = line + len;

	if (!at)
		return false;
	for (at += strlen(" -- :"); at && at < end && strchr(" []", *at);)
		at = *at == '[' ? memchr(at, ']', (size_t)(end - at)) : at + 1;
	return at == end;
}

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
	return word_begins(line, NODE_TRAILER) || word_begins(line, "exit status ") ||
	       logs_success(line, len) || lacks_message(line, len);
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

/* Shortens s to at most max bytes of whole characters, of which the last three are dots. */
static void
shorten(struct str *s, size_t max)
{
	if (s->len <= max)
		return;
	s->len = max - strlen("...");
	while (s->len > 0 && ((uint8_t)s->data[s->len] & 0xC0) == 0x80)
		s->len--;
	str_add(s, "...");
}

/* Appends the message and the error of a JSON log line, as pino, winston, slog, zap, structlog, Logstash and
 * python-json-logger name them. A stack trace is reduced to its exception. */
static void
add_json_message(struct str *out, const char *line, size_t len)
{
	static const char *const members[] = {"msg", "message", "event", "err", "error",
	    "exception", "exc_info", "stack_trace", "stack"};
	json_t *record = jsonparse(line, len, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);

	for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
		const json_t *v = json_object_get(record, members[i]);
		const char *text = json_is_string(v) ? json_string_value(v) : text_of(v, "message");
		const char *error = lasterror_find(text);

		text = error ? error : text;
		text += strspn(text, " \t\n");
		len = strcspn(text, "\n");
		if (memmem(str_text(out), out->len, text, len))
			continue;
		if (memmem(text, len, str_text(out), out->len))
			str_reset(out);
		shorten(out, MESSAGE_MAX);
		str_addf(out, "%s%.*s", out->len > 0 ? ": " : "", (int)len, text);
	}
	json_decref(record);
}

/* Appends the first line of text. */
static void
add_error_line(struct str *out, const char *text)
{
	struct str message = {0}, safe = {0};

	add_json_message(&message, text, strcspn(text, "\n"));
	if (message.len > 0)
		text = str_text(&message);
	text += strspn(text, " \t\n");
	str_add_escaped(&safe, text, strcspn(text, "\n"));
	shorten(&safe, LASTERROR_BYTES_MAX);
	str_add(out, str_text(&safe));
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

void
lasterror_search_add(
    struct log_search *s, const char *time, int slot, bool is_stderr, const char *line)
{
	struct linelevel_run *run = &s->runs[(unsigned)slot % LASTERROR_SLOTS][is_stderr];
	size_t len = strlen(line);
	int level = linelevel_next(run, line, len);
	bool is_notable = run->is_heading ? level <= LOG_LEVEL_WARN
	                                  : is_stderr && run->trace.last == BACKTRACE_TEXT;
	struct str *kept;

	if (!is_notable || logs_success(line, len) || lacks_message(line, len))
		return;
	kept = &s->kept[run->is_heading && level == LOG_LEVEL_ERROR && !is_boilerplate(line, len)];
	if (kept->len > 2 * KEPT_BYTES) {
		const char *cut = memrchr(kept->data, '\n', kept->len - KEPT_BYTES);

		str_consume(kept, cut ? (size_t)(cut + 1 - kept->data) : 0);
	}
	str_addf(kept, "%s %.*s\n", time, (int)strnlen(line, KEPT_BYTES), line);
}

/* Appends line without the words that have a digit, such as a time or a request ID. */
static void
add_key(struct str *key, const char *line)
{
	for (size_t n; *line; line += n) {
		bool has_digit = false;

		for (n = 0; isalnum((uint8_t)line[n]) || line[n] == '-' || line[n] == '_'; n++)
			has_digit = has_digit || isdigit((uint8_t)line[n]);
		n += n == 0;
		if (!has_digit)
			str_add_n(key, line, n);
	}
}

/* Appends an entry to list for each group of similar lines, ordered by their latest lines. Frees kept. */
static void
add_entries(json_t *list, struct str *kept)
{
	json_t *entries = json_object(), *entry;
	struct str line = {0}, key = {0};
	const char *name;

	for (struct line_iter l = line_iter_of_string(str_text(kept)); line_iter_next(&l);) {
		size_t time_len = strcspn(l.text, " ");

		str_reset(&line);
		str_reset(&key);
		add_error_line(&line, l.text + time_len + 1);
		add_key(&key, str_text(&line));
		entry = json_pack("{s:s, s:o*, s:I}", "line", str_text(&line), "time",
		    time_len > 0 ? json_stringn(l.text, time_len) : NULL, "count",
		    number_of(json_object_get(entries, str_text(&key)), "count") + 1);
		(void)json_object_del(entries, str_text(&key));
		(void)json_object_set_new(entries, str_text(&key), entry);
		if (json_object_size(entries) > ENTRIES_MAX)
			(void)json_object_del(
			    entries, json_object_iter_key(json_object_iter(entries)));
	}
	json_object_foreach(entries, name, entry)
	{
		(void)json_array_append(list, entry);
	}
	json_decref(entries);
	str_free(&line);
	str_free(&key);
	str_free(kept);
}

json_t *
lasterror_search_finish(struct log_search *s)
{
	json_t *list = json_array(), *last_error = NULL;
	bool has_error = s->kept[true].len > 0;

	add_entries(list, &s->kept[false]);
	add_entries(list, &s->kept[true]);
	if (has_error) {
		last_error = json_incref(json_array_get(list, json_array_size(list) - 1));
		(void)json_array_remove(list, json_array_size(list) - 1);
	}
	while (json_array_size(list) > LOG_ENTRIES)
		(void)json_array_remove(list, 0);
	return json_pack("{s:o*, s:o}", "last_error", last_error, "log", list);
}

static bool
on_log_record(void *search, const char *method, const json_t *record)
{
	uint64_t ms;

	if (strcmp(method, "log") == 0 && when_parse(text_of(record, "time"), &ms) == 0 &&
	    ms + LASTERROR_AGE_MS >= clock_wall_ms())
		lasterror_search_add(search, text_of(record, "time"),
		    (int)number_of(record, "slot"), strcmp(text_of(record, "stream"), "err") == 0,
		    text_of(record, "line"));
	return true;
}

json_t *
lasterror_read_log(struct client *c, const char *app, uint64_t deadline_us)
{
	struct log_search s = {0};

	client_replay(c, "logs", app, deadline_us, on_log_record, &s);
	return lasterror_search_finish(&s);
}
