/*
 * The wording of masters up to 0.7.0. Frozen: do not update these strings when a message changes.
 */
#include "lib/client/oldmaster.h"

#include <fnmatch.h>
#include <string.h>

#include "lib/client/member.h"
#include "lib/proto/printable.h"
#include "lib/util/words.h"

/* The first row that matches wins. */
static const struct {
	const char *event, *text, *code;
} codes[] = {
    {"message_ignored", "reported ready* notify", "report_ignored"},
    {"message_ignored", "reported ready* channel", "report_ignored"},
    {"message_ignored", "reported ready* fd", "report_ignored"},
    {"message_ignored", "reported ready* listening", "report_ignored"},
    {"message_ignored", "reported ready*", "report_unneeded"},
    {"message_ignored", "reported *", "report_ignored"},
    {"order_waiting", "*see `after`*", "dependency_waiting"},
    {"probe_failed", "health check skipped*", "check_skipped"},
    {"ready_assumed", "*no readiness signal; assuming*", "ready_unsignaled"},
    {"rollout_failed", "the deploy of *", "other_app_failed"},
    {"rollout_held", "*rejection*", "rejection_pending"},
    {"stop_escalated", "*aborting it", "stop_aborted"},
    {"worker_*ing", "*rolling back to the previous version*", "rolling_back"},
};

static const char *
find_code(const char *name, const char *text)
{
	for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
		if (fnmatch(codes[i].event, name, 0) == 0 && fnmatch(codes[i].text, text, 0) == 0)
			return codes[i].code;
	return name;
}

void
oldmaster_complete_event(json_t *event)
{
	const char *name = text_of(event, "event"), *text = text_of(event, "text"), *cause = text;
	const char *effect = strstr(text, ": balance = even, sticky and cpu fall back");
	size_t len;

	if (!event || json_object_get(event, "code"))
		return;
	(void)json_object_set_new(event, "code", json_shown(find_code(name, text)));
	if (word_ends(text, "(http)"))
		(void)json_object_set_new(event, "ready_by", json_string("http"));
	if (json_object_get(event, "failure"))
		cause = text_of(event, "failure");
	else if ((word_begins(text, "gave up") || word_begins(text, "next start")) &&
	         strstr(text, ": "))
		cause = strstr(text, ": ") + 2;
	else if (strstr(text, ": not ready"))
		cause = strstr(text, ": not ready") + 2;
	len = effect && cause == text ? (size_t)(effect - text) : strcspn(cause, "(;");
	len -= len > 0 && cause[len - 1] == ' ';
	(void)json_object_set_new(event, "summary", json_stringn(cause, len));
}

static json_t *
summarize_error(const char *message)
{
	const char *last =
	    memmem(message, strcspn(message, ";(\n"), "s, last: ", strlen("s, last: "));
	const char *cause = last ? last + strlen("s, last") : message,
	           *period = strstr(cause, ". ");
	size_t len = strcspn(cause, ";(\n");

	if (word_begins(cause + len, "(ready = ") && strstr(cause, "): "))
		len = strcspn(cause, ";\n");
	if (period && (size_t)(period - cause) < len)
		len = (size_t)(period - cause);
	len -= len > 0 && cause[len - 1] == ' ';
	return json_sprintf(
	    "%.*s%.*s", last ? (int)strcspn(message, ":") : 0, message, (int)len, cause);
}

void
oldmaster_complete_error(json_t *data, const char *message)
{
	const json_t *apps = json_object_get(data, "apps");

	if (!data || json_object_get(data, "summary"))
		return;
	(void)json_object_set_new(data, "summary", summarize_error(message));
	(void)json_object_set_new(data, "has_remedy", json_boolean(strstr(message, "run `")));
	for (size_t i = 0; i < json_array_size(apps); i++) {
		const char *text = text_of(json_array_get(apps, i), "text");

		(void)json_object_set_new(json_array_get(apps, i), "healthy",
		    json_boolean(word_begins(text, "runs ") || word_begins(text, "is scheduled")));
	}
}

void
oldmaster_complete_plan(json_t *plan)
{
	for (size_t i = 0; i < json_array_size(plan); i++) {
		json_t *step = json_array_get(plan, i), *keys;
		const char *why = text_of(step, "why");
		bool is_kept = strcmp(text_of(step, "action"), "keep") == 0;
		size_t len;

		if (json_object_get(step, "keys"))
			continue;
		if (word_ends(why, " stopped"))
			(void)json_object_set_new(step, "stays_stopped", json_true());
		if (word_begins(why, "unchanged,"))
			(void)json_object_set_new(step, "exempt", json_true());
		keys = json_array();
		/* Unlike a sentence, a list of keys has no space right after a word. */
		while (!is_kept && (len = strcspn(why, ",; ")) > 0 && why[len] != ' ') {
			(void)json_array_append_new(keys, json_stringn(why, len));
			why += len + strspn(why + len, ", ");
		}
		(void)json_object_set_new(step, "keys", keys);
	}
}

void
oldmaster_drop_stale_figures(const json_t *slots)
{
	for (size_t i = 0; i < json_array_size(slots); i++) {
		json_t *worker = json_object_get(json_array_get(slots, i), "worker");
		const char *reason = text_of(worker, "reason"), *colon = strrchr(reason, ':');

		if (colon && strstr(colon, " queued for "))
			(void)json_object_set_new(
			    worker, "reason", json_stringn(reason, (size_t)(colon - reason)));
	}
}

/* The message begins with the slot, as in "web.2: exit 1". */
size_t
oldmaster_slot_name_len(const char *message)
{
	size_t len = strcspn(message, ": ");
	const char *dot = memrchr(message, '.', len);

	if (!dot || dot == message || dot + 1 == message + len || message[len] != ':')
		return 0;
	return dot + 1 + strspn(dot + 1, "0123456789") == message + len ? len : 0;
}

const char *
oldmaster_slot_failure(const json_t *slot)
{
	const char *reason = text_of(slot, "reason"), *colon = strstr(reason, ": ");

	return colon && word_begins(reason, "next start in ") ? colon + strlen(": ") : reason;
}

const char *
oldmaster_exit_failure(const char *reason)
{
	return word_begins(reason, "exit 0: ") ? reason + strlen("exit 0: ") : reason;
}

bool
oldmaster_is_at_memory_limit(const json_t *obituary)
{
	return strstr(text_of(obituary, "reason"), "max_memory") != NULL;
}

bool
oldmaster_has_stack(const json_t *obituary)
{
	return word_begins(text_of(obituary, "last_words"), "Blocked in ");
}

bool
oldmaster_is_done(const json_t *slot)
{
	return strcmp(text_of(slot, "reason"), "exit 0") == 0;
}

bool
oldmaster_is_between_runs(const json_t *slot)
{
	return strstr(text_of(slot, "reason"), ": exit 0") != NULL;
}

bool
oldmaster_is_job_running(const json_t *result)
{
	return word_ends(text_of(result, "message"), " ready");
}
