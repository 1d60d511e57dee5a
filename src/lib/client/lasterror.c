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

#define LOG_LINES    2000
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
	const char *line;

	if (word_begins(words, "Blocked in "))
		return words; /* the master has put the stuck thread there */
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
	uint64_t max_age_ms;
	struct str found;
};

static bool
on_log_record(void *arg, const char *method, const json_t *record)
{
	struct log_search *s = arg;
	size_t slot = (size_t)number_of(record, "slot") % (sizeof(s->runs) / sizeof(*s->runs));
	bool is_stderr = strcmp(text_of(record, "stream"), "err") == 0;
	const char *line = text_of(record, "line");
	uint64_t ms;

	if (strcmp(method, "log") == 0 &&
	    states_error(&s->runs[slot][is_stderr], line, strlen(line)) &&
	    when_parse(text_of(record, "time"), &ms) == 0 &&
	    ms + s->max_age_ms >= clock_wall_ms()) {
		str_reset(&s->found);
		str_add(&s->found, line);
	}
	return true;
}

bool
lasterror_in_log(
    struct str *out, struct client *c, const char *app, uint64_t max_age_ms, uint64_t deadline_us)
{
	struct log_search s = {.max_age_ms = max_age_ms};
	struct failure ignored = {0};
	bool is_found;

	client_on_notification(c, on_log_record, &s);
	json_decref(client_call(c, "logs", json_pack("{s:s, s:i}", "app", app, "lines", LOG_LINES),
	    deadline_us, &ignored));
	client_on_notification(c, NULL, NULL);
	failure_done(&ignored);
	is_found = s.found.len > 0;
	if (is_found)
		add_error_line(out, str_text(&s.found));
	str_free(&s.found);
	return is_found;
}
