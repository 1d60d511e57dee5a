/*
 * progress: the live block of lines, one for each slot that something happened to.
 */
#include "brood/report/progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/str.h"
#include "brood/cli/cli.h"
#include "brood/report/apply.h"
#include "brood/report/eventrules.h"
#include "brood/report/repeats.h"
#include "brood/report/summary.h"
#include "brood/report/tally.h"
#include "lib/client/member.h"
#include "lib/format/releasename.h"
#include "lib/proto/printable.h"
#include "lib/util/words.h"

#define LIVE_MAX    24
#define AWAITED_MAX 64
#define NAMED_MAX   3
/* After so long without an event, the user reads what the operation waits for. A program that is known to have no
 * port is ready after one second, so its start ends without that line. */
#define PATIENCE_US 1500000
#define LONG_WAIT_US 10000000 /* the same in a log that shows outcomes only */
#define IDLE_POLL_MS 250
#define PORT_WAIT_US 4000000 /* a start that took longer has waited for a port */
#define HELD_MAX 16
#define STEP_TAIL_BYTES 8192 /* twice what the master keeps of last words */

struct live_line {
	char who[64]; /* "web.2" */
	char label[72]; /* "old web.2", or the same as who */
	char *text; /* owned */
	enum tint tint;
	json_int_t generation; /* of the worker it tells of */
};

/* A worker that starts or ends. */
struct awaited {
	char who[64];
	json_int_t pid;
	bool ends;
	bool is_step;
	uint64_t since_us;
	char reason[256]; /* why it is not ready yet, or "" */
};

/* Something that one or more workers or apps have reported. */
struct notice {
	struct notice *next;
	struct str key; /* its text, without what differs between workers */
	struct words apps;
	json_t *event; /* the first one */
	enum showing showing;
};

struct progress {
	const struct cli *cli;
	struct awaited awaited[AWAITED_MAX];
	size_t awaited_len;
	bool is_log; /* outcomes only, and no terminal */
	uint64_t heard_us; /* time of the last event; in a log, of the last line */
	struct str said; /* what the operation waits for, if that was shown since then */
	bool step_speaks; /* its output came last, and shows what the operation waits for */
	json_t *plan; /* until it is shown */
	struct str release; /* that the plan has named */
	struct app_tally *seen;
	struct notice *notices; /* oldest first */
	struct live_line lines[LIVE_MAX];
	size_t len; /* lines on the screen */
	size_t room; /* most that the terminal can rewrite */
	char suspect[64];
	bool may_have_no_port;
	json_t *held[HELD_MAX]; /* failures that the final error may repeat */
	size_t held_len;
	struct str step_tail; /* the latest lines of steps */
	struct repeats *repeats;
	json_t *warnings; /* for --json: an array of events */
};

struct progress *
progress_new(const struct cli *cli)
{
	struct progress *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	p->cli = cli;
	p->warnings = json_array();
	p->is_log = summary_is_brief(cli) && !cli->term.live;
	p->heard_us = clock_now_us();
	p->room = cli->term.height > 4 ? cli->term.height - 3 : 1;
	if (p->room > LIVE_MAX)
		p->room = LIVE_MAX;
	return p;
}

void
progress_doubt_port(struct progress *p)
{
	if (p)
		p->may_have_no_port = true;
}

void
progress_free(struct progress *p)
{
	if (!p)
		return;
	for (size_t i = 0; i < p->len; i++)
		free(p->lines[i].text);
	for (size_t i = 0; i < p->held_len; i++)
		json_decref(p->held[i]);
	json_decref(p->plan);
	json_decref(p->warnings);
	repeats_free(p->repeats);
	tally_free(p->seen);
	for (struct notice *n = p->notices, *next; n; n = next) {
		next = n->next;
		str_free(&n->key);
		words_free(&n->apps);
		json_decref(n->event);
		free(n);
	}
	str_free(&p->release);
	str_free(&p->said);
	str_free(&p->step_tail);
	free(p);
}

const struct app_tally *
progress_seen(const struct progress *p)
{
	return p ? p->seen : NULL;
}

const char *
progress_release(const struct progress *p)
{
	return p ? str_text(&p->release) : "";
}

const char *
progress_suspect(const struct progress *p)
{
	return p && *p->suspect ? p->suspect : NULL;
}

static void
name_slot(const json_t *event, char *buf, size_t size)
{
	const json_t *slot = json_object_get(event, "slot");

	*buf = '\0';
	if (!*text_of(event, "app"))
		return;
	if (json_is_integer(slot) && json_integer_value(slot) >= 0)
		(void)snprintf(buf, size, "%s.%lld", text_of(event, "app"),
		    (long long)json_integer_value(slot));
	else
		(void)snprintf(buf, size, "%s", text_of(event, "app"));
}

void
event_add_text(struct str *out, const json_t *event, bool with_generation)
{
	json_int_t pid = number_of(event, "pid"), generation = number_of(event, "generation");
	char who[128];

	name_slot(event, who, sizeof(who));
	if (*who)
		str_addf(out, "%s%s: ", with_generation ? "" : event_version_prefix(event), who);
	str_add(out, text_of(event, *text_of(event, "text") ? "text" : "event"));
	if (pid > 0 && generation > 0 && with_generation)
		str_addf(
		    out, " (pid %lld, generation %lld)", (long long)pid, (long long)generation);
	else if (pid > 0)
		str_addf(out, " (pid %lld)", (long long)pid);
}

static enum tint
tint_of(const json_t *event)
{
	const char *level = text_of(event, "level"), *name = text_of(event, "event");

	if (strcmp(level, "error") == 0)
		return TINT_BAD;
	if (strcmp(level, "warn") == 0)
		return TINT_WARN;
	if (strcmp(name, "worker_ready") == 0 || strcmp(name, "rollout_done") == 0)
		return TINT_GOOD;
	return TINT_NONE;
}

static void
draw_line(const struct progress *p, const struct live_line *line)
{
	const struct term *t = &p->cli->term;
	struct str s = {0};
	size_t width = 0;

	for (size_t i = 0; i < p->len; i++)
		width = strlen(p->lines[i].label) > width ? strlen(p->lines[i].label) : width;
	term_add_cut(&s, line->text, t->width > width + 8 ? t->width - width - 8 : 8);
	printf("\r\033[K  %s", term_on(t->color, line->tint));
	term_put(stdout, line->label);
	printf(
	    "%s%*s  %s\n", term_off(t->color), (int)(width - strlen(line->label)), "", str_text(&s));
	str_free(&s);
}

/* Puts the cursor back to the first of the lines that are rewritten. */
static void
go_up(size_t n)
{
	if (n > 0)
		printf("\033[%zuA", n);
}

static void
draw_from(const struct progress *p, size_t first)
{
	for (size_t i = first; i < p->len; i++)
		draw_line(p, &p->lines[i]);
}

static struct live_line *
find_line(struct progress *p, const char *who)
{
	for (size_t i = 0; i < p->len; i++)
		if (strcmp(p->lines[i].who, who) == 0)
			return &p->lines[i];
	return NULL;
}

/* That the worker before drains and ends must not hide that the new one is ready. */
static bool
is_old_news(struct progress *p, const char *who, const json_t *event, enum tint tint)
{
	json_int_t generation = json_integer_value(json_object_get(event, "generation"));
	const struct live_line *line = find_line(p, who);

	return line && tint == TINT_NONE && generation > 0 && generation < line->generation;
}

static void
show_slot(struct progress *p, const char *who, char *text, enum tint tint, const json_t *event)
{
	struct live_line *line = find_line(p, who);
	size_t drawn = p->len;

	if (!line && p->len == p->room) {
		/* The top line stays on the screen as it is, and is rewritten no more. */
		free(p->lines[0].text);
		memmove(p->lines, p->lines + 1, (p->len - 1) * sizeof(*p->lines));
		drawn = --p->len;
	}
	if (!line) {
		line = &p->lines[p->len++];
		*line = (struct live_line){0};
		(void)snprintf(line->who, sizeof(line->who), "%s", who);
	}
	(void)snprintf(line->label, sizeof(line->label), "%s%s", event_version_prefix(event), who);
	free(line->text);
	line->text = text;
	line->tint = tint;
	line->generation = json_integer_value(json_object_get(event, "generation"));
	go_up(drawn);
	draw_from(p, 0);
}

/* Prints text above the live block, where it stays. */
static void
show_above(struct progress *p, enum tint tint, const char *text)
{
	const struct term *t = &p->cli->term;
	struct str line = {0};

	if (t->live) {
		go_up(p->len);
		printf("\r\033[J");
		str_add(&line, "  ");
	}
	term_add(&line, t->color, tint, text);
	(void)term_print_line(t, &line, "    ");
	draw_from(p, 0);
	if (p->is_log)
		p->heard_us = clock_now_us();
}

void
progress_show_plan(struct progress *p, const json_t *plan)
{
	if (p && summary_is_brief(p->cli) && !p->cli->json)
		p->plan = json_deep_copy(plan);
	else if (p)
		apply_print_plan(p->cli, plan);
}

static void
flush_plan(struct progress *p, const char *release)
{
	struct str text = {0};

	if (!p->plan)
		return;
	str_add(&p->release, release_name(release) != release ? release : "");
	summary_add_plan(&text, p->cli, p->plan, release);
	show_above(p, TINT_NONE, str_text(&text));
	str_free(&text);
	json_decref(p->plan);
	p->plan = NULL;
}

/* --- what the operation waits for ------------------------------------------------------------ */

/* Notes whether the worker of the event is on its way up or down. */
static void
note_awaited(struct progress *p, const char *who, const json_t *event, bool is_step)
{
	static const char *const reasons[] = {"probe_again", "start_waiting", NULL};
	const char *name = text_of(event, "event");
	json_int_t pid = number_of(event, "pid");
	bool ends = strcmp(name, "worker_draining") == 0 || strcmp(name, "worker_stopping") == 0;
	size_t i = 0;

	if (pid <= 0)
		return;
	while (i < p->awaited_len && p->awaited[i].pid != pid)
		i++;
	if (i < p->awaited_len && word_is(name, reasons))
		(void)snprintf(
		    p->awaited[i].reason, sizeof(p->awaited[i].reason), "%s", text_of(event, "text"));
	/* Old workers may stand by until the last new one is ready, which is not a slow drain. */
	for (size_t k = 0; k < p->awaited_len && strcmp(name, "worker_ready") == 0; k++)
		p->awaited[k].since_us = clock_now_us();
	if (!ends && strcmp(name, "worker_starting") != 0) {
		if (i < p->awaited_len &&
		    (strcmp(name, "worker_ready") == 0 || strcmp(name, "worker_exit") == 0))
			p->awaited[i] = p->awaited[--p->awaited_len];
		return;
	}
	if (i == AWAITED_MAX)
		return;
	if (i == p->awaited_len)
		p->awaited_len++;
	p->awaited[i] = (struct awaited){.pid = pid, .ends = ends, .is_step = is_step && !ends,
	    .since_us = clock_now_us()};
	(void)snprintf(p->awaited[i].who, sizeof(p->awaited[i].who), "%s", who);
}

/* Returns true if a worker before the i-th has the same slot and the same way to go. */
static bool
is_named(const struct progress *p, size_t i)
{
	for (size_t k = 0; k < i; k++)
		if (p->awaited[k].ends == p->awaited[i].ends &&
		    strcmp(p->awaited[k].who, p->awaited[i].who) == 0)
			return true;
	return false;
}

/* Returns the first worker for which the master has said why it is not ready, or NULL. */
static const struct awaited *
find_explained(const struct progress *p)
{
	for (size_t i = 0; i < p->awaited_len; i++)
		if (*p->awaited[i].reason)
			return &p->awaited[i];
	return NULL;
}

/* Steps come first, and then workers that start: a reload does not wait for the end of those that they replace. */
static void
add_awaited(struct str *out, const struct progress *p)
{
	const struct awaited *explained = find_explained(p);
	size_t n = 0;
	bool ends = true, is_step = false, is_long = false;

	for (size_t i = 0; i < p->awaited_len; i++) {
		ends &= p->awaited[i].ends;
		is_step |= p->awaited[i].is_step;
		is_long |= clock_now_us() > p->awaited[i].since_us + LONG_WAIT_US;
	}
	/* During a probation, old workers only stand by. */
	for (const struct app_tally *app = p->seen; app; app = app->next) {
		if (app->wait.len > 0 && ends && (p->awaited_len == 0 || app->was_held)) {
			if (p->is_log) /* or else the event was shown */
				str_addf(out, "%s: %s", app->name, str_text(&app->wait));
			return;
		}
	}
	if (p->awaited_len == 0 || (ends && !is_long && p->is_log))
		return;
	str_add(out, "waiting for ");
	for (size_t i = 0; i < p->awaited_len; i++) {
		if (p->awaited[i].ends != ends || p->awaited[i].is_step != is_step ||
		    is_named(p, i))
			continue;
		if (n++ < NAMED_MAX)
			str_addf(out, "%s%s", n > 1 ? ", " : "", p->awaited[i].who);
	}
	if (n > NAMED_MAX)
		str_addf(out, " and %zu more", n - NAMED_MAX);
	str_add(out, ends ? " to shut down" : is_step ? " to finish" : " to become ready");
	if (ends && is_long)
		str_add(out, "; --no-wait skips this wait; if the program can drain itself, set its "
		             "stop_signal with drain = self");
	if (explained && !p->cli->term.live)
		str_addf(out, "; %s is %s", explained->who, explained->reason);
}

static void
show_wait(struct progress *p)
{
	struct str text = {0};

	add_awaited(&text, p);
	if (text.len > 0 && strcmp(str_text(&text), str_text(&p->said)) != 0) {
		flush_plan(p, "");
		show_above(p, TINT_DIM, str_text(&text));
		str_reset(&p->said);
		str_add(&p->said, str_text(&text));
	}
	(void)fflush(stdout);
	str_free(&text);
}

int
progress_idle(void *arg)
{
	struct progress *p = arg;

	if (!p || p->cli->json || p->step_speaks)
		return -1;
	if (clock_now_us() >= p->heard_us + (p->is_log ? LONG_WAIT_US : PATIENCE_US))
		show_wait(p);
	return IDLE_POLL_MS;
}

/* --- failures, which are shown once ---------------------------------------------------------- */

/* Returns true if text names the cause of a failure event: "exit 1" in "gave up: exit 1 (after 2s)". */
static bool
names_cause(const char *text, const json_t *event)
{
	return strstr(text, text_of(event, "summary")) != NULL;
}

/* Keeps a failure for progress_finish(), once per app and cause. Returns false for other events. */
static bool
hold_failure(struct progress *p, const json_t *event)
{
	if (p->cli->verbose || !event_is_failure(event) || p->held_len == HELD_MAX)
		return false;
	for (size_t i = 0; i < p->held_len; i++)
		if (strcmp(text_of(p->held[i], "app"), text_of(event, "app")) == 0 &&
		    names_cause(text_of(p->held[i], "text"), event))
			return true;
	p->held[p->held_len++] = json_deep_copy(event);
	return true;
}

static void
show_event(struct progress *p, const json_t *event)
{
	struct str s = {0};

	event_add_text(&s, event, p->cli->verbose);
	show_above(p, tint_of(event), str_text(&s));
	str_free(&s);
}

static void
show_notice(struct progress *p, const struct notice *n)
{
	struct str line = {0};

	for (size_t i = 0; i < n->apps.len; i++)
		str_addf(&line, "%s%s", i > 0 ? ", " : "", n->apps.items[i]);
	str_addf(&line, "%s%s", line.len > 0 ? ": " : "", text_of(n->event, "text"));
	show_above(p, tint_of(n->event), str_text(&line));
	str_free(&line);
}

void
progress_finish(struct progress *p, const char *error)
{
	if (!p)
		return;
	flush_plan(p, "");
	if (*error && p->is_log && !p->cli->json && p->awaited_len > 0 && *p->awaited[0].reason)
		show_wait(p);
	if (*error && p->held_len > 0 && p->cli->term.live) {
		go_up(p->len);
		printf("\r\033[J");
		while (p->len > 0)
			free(p->lines[--p->len].text);
	}
	for (const struct notice *n = p->notices; n; n = n->next)
		if (n->showing == SHOW_AT_END || (n->showing == SHOW_ON_FAILURE && *error))
			show_notice(p, n);
	for (size_t i = 0; i < p->held_len; i++)
		if (!names_cause(error, p->held[i]))
			show_event(p, p->held[i]);
	(void)fflush(stdout);
}

/* --- events ---------------------------------------------------------------------------------- */

/* The plan's line waits for the first process of the new release, whose event names that release. */
static bool
names_planned_release(const struct progress *p, const json_t *message)
{
	const json_t *event = json_object_get(message, "event");

	/* A worker of the old release may restart at any time. */
	if (json_is_true(json_object_get(message, "outgoing")))
		return false;
	return tally_is_beginning(event) && apply_changes(p->plan, text_of(event, "app"));
}

/* Appends the event's text without slot numbers and measured durations. */
static void
add_notice_key(struct str *key, const json_t *event)
{
	const char *app = text_of(event, "app");
	bool is_timed = event_is_timed(event);

	for (const char *c = text_of(event, "text"); *c; c++)
		if (!*app || !strchr("0123456789.", *c) || !(is_timed || word_ends(str_text(key), app)))
			str_add_char(key, *c);
}

/* Records the event for progress_finish(). Returns false if its app has reported the same before. */
static bool
add_notice(struct progress *p, json_t *event, enum showing showing)
{
	struct notice **at = &p->notices;
	struct str key = {0};

	add_notice_key(&key, event);
	while (*at && strcmp(str_text(&(*at)->key), str_text(&key)) != 0)
		at = &(*at)->next;
	if (!*at && (*at = malloc(sizeof(**at))))
		**at = (struct notice){.key = key, .event = json_incref(event), .showing = showing};
	else
		str_free(&key);
	if (!*at)
		return true;
	for (size_t i = 0; i < (*at)->apps.len; i++)
		if (strcmp((*at)->apps.items[i], text_of(event, "app")) == 0)
			return false;
	words_add(&(*at)->apps, text_of(event, "app"));
	return true;
}

static void
take_event(struct progress *p, json_t *event, bool is_step)
{
	bool has_slot = json_is_integer(json_object_get(event, "slot"));
	bool is_live = p->cli->term.live && has_slot && !p->cli->verbose;
	const char *name = text_of(event, "event");
	enum tint tint = tint_of(event);
	enum showing showing;
	struct str s = {0};
	const struct app_tally *app;
	char who[64];

	if (!json_is_object(event))
		return;
	name_slot(event, who, sizeof(who));
	note_awaited(p, who, event, is_step);
	app = tally_add_event(&p->seen, event);
	p->step_speaks = false;
	if (!p->is_log) {
		p->heard_us = clock_now_us();
		str_reset(&p->said);
	}
	if (has_slot && (tint == TINT_BAD || tint == TINT_WARN))
		(void)snprintf(p->suspect, sizeof(p->suspect), "%s", who);
	if (app && !p->cli->verbose)
		event_reword(event, app);
	showing = event_choose_showing(p->cli, event);
	if (p->cli->json && showing != SHOW_NEVER && (tint == TINT_BAD || tint == TINT_WARN) &&
	    add_notice(p, event, SHOW_NEVER))
		(void)json_array_append(p->warnings, event);
	if (showing == SHOW_NEVER || p->cli->json)
		return;
	if (is_live && showing != SHOW_ON_FAILURE && !is_old_news(p, who, event, tint)) {
		str_add(&s, text_of(event, *text_of(event, "text") ? "text" : "event"));
		if (s.data)
			show_slot(p, who, s.data, tint, event);
	}
	if (showing != SHOW_NOW)
		(void)add_notice(p, event, showing);
	else if (!hold_failure(p, event) && !is_live &&
	         (!summary_is_brief(p->cli) || add_notice(p, event, showing)))
		show_event(p, event);
	if (strcmp(name, "ready_assumed") == 0 && p->may_have_no_port && app && app->assumed_ready == 1 &&
	    clock_now_us() > p->cli->started_us + PORT_WAIT_US)
		show_above(p, TINT_DIM, "a program without a port starts faster with `-l none`");
	(void)fflush(stdout);
}

void
progress_add_warnings(const struct progress *p, json_t *document)
{
	if (p && json_array_size(p->warnings) > 0)
		(void)json_object_set(document, "warnings", p->warnings);
}

json_t *
progress_ref_warnings(const struct progress *p)
{
	return p && json_array_size(p->warnings) > 0 ? json_incref(p->warnings) : NULL;
}

/* --- the output of steps --------------------------------------------------------------------- */

/* Prints and frees lines. */
static void
show_step_lines(struct progress *p, struct str *lines)
{
	for (char *rest = lines->data; rest && *rest;)
		show_above(p, TINT_NONE, strsep(&rest, "\n"));
	str_free(lines);
}

static void
end_attempt(struct progress *p, const json_t *event)
{
	static const char *const ends[] = {"release_done", "release_failed", "step_excused",
	    "worker_exit", NULL};
	struct str due = {0};

	if (p->cli->verbose || !word_is(text_of(event, "event"), ends))
		return;
	repeats_end_attempt(
	    p->repeats, text_of(event, "app"), number_of(event, "pid"), event_is_failure(event), &due);
	show_step_lines(p, &due);
}

static void
take_step_line(struct progress *p, const json_t *output)
{
	struct str line = {0}, due = {0};

	str_addf(&p->step_tail, "%s\n", text_of(output, "line"));
	if (p->step_tail.len > 2 * STEP_TAIL_BYTES)
		str_consume(&p->step_tail, p->step_tail.len - STEP_TAIL_BYTES);
	if (p->cli->json)
		return;
	str_addf(&line, "%s %c %s", text_of(output, "app"),
	    json_is_true(json_object_get(output, "partial")) ? '+' : '|', text_of(output, "line"));
	repeats_add_line(&p->repeats, output, str_text(&line), &due);
	p->step_speaks = !p->is_log && due.len > 0;
	show_step_lines(p, &due);
	str_free(&line);
}

void
progress_show_message(struct progress *p, const json_t *message)
{
	long long skipped = number_of(message, "skipped");
	json_t *event = p ? json_deep_copy(json_object_get(message, "event")) : NULL;
	char text[80];

	if (!p)
		return;
	if (skipped > 0 && !p->cli->json) {
		(void)snprintf(text, sizeof(text), "(%lld line%s of output not shown)", skipped,
		    skipped == 1 ? "" : "s");
		show_above(p, TINT_DIM, text);
	}
	if (json_is_object(json_object_get(message, "output")))
		take_step_line(p, json_object_get(message, "output"));
	end_attempt(p, event);
	if (names_planned_release(p, message))
		flush_plan(p, text_of(event, "release"));
	take_event(p, event, json_is_true(json_object_get(message, "step")));
	json_decref(event);
	(void)fflush(stdout);
}

bool
progress_step_wrote(const struct progress *p, const struct str *words)
{
	static const char omission[] = "    ...\n"; /* stands for frames of a long stack trace */
	size_t len;

	if (!p || words->len == 0)
		return false;
	for (const char *line = str_text(words); *line; line += len) {
		len = strcspn(line, "\n");
		len += line[len] == '\n';
		if (!word_begins(line, omission) &&
		    !memmem(str_text(&p->step_tail), p->step_tail.len, line, len))
			return false;
	}
	return true;
}

/* Progress goes to standard output, and errors to standard error. A script may keep only one of them. */
static bool
has_one_output(void)
{
	struct stat out, err;

	return fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &err) == 0 &&
	       out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

void
progress_drop_repeated(const struct progress *p, struct str *words)
{
	if (progress_step_wrote(p, words) && !p->cli->json && has_one_output())
		str_reset(words);
}
