/*
 * follow: `logs` and `events`: sends stored lines and events, and with -f also new ones. A
 * follower that reads too slowly loses lines and is told how many, so that the master's memory
 * stays bounded.
 */
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <utlist.h>

#include "lib/util/array.h"
#include "lib/util/clock.h"
#include "lib/util/colour.h"
#include "lib/util/mem.h"
#include "lib/util/secret.h"
#include "broodd/api/json.h"
#include "broodd/control/client.h"
#include "broodd/control/control.h"
#include "broodd/core/model/cluster.h"
#include "broodd/api/journal.h"
#include "lib/proto/lines.h"
#include "lib/proto/msg.h"
#include "lib/proto/printable.h"
#include "broodd/launch/logorigin.h"
#include "broodd/loop/loop.h"
#include "broodd/output/output.h"

static bool
follow_wants(const struct follow *f, const char *app, int slot)
{
	if (!f->on || (f->app[0] != '\0' && strcmp(f->app, app) != 0))
		return false;
	return f->slot < 0 || f->slot == slot;
}

static void
follow_start(struct follow *f, const struct ctl_plan *plan)
{
	f->on = true;
	f->slot = plan->slot;
	f->color = plan->color;
	(void)snprintf(f->app, sizeof(f->app), "%s", plan->app);
}

/* Appends a notification. Returns false if the client has too much unread. Takes over params. */
static bool
follow_add(struct client *c, const char *method, json_t *params)
{
	if (c->out.len > CLIENT_FOLLOW_BYTES) {
		json_decref(params);
		return false;
	}
	rpc_add_notification(&c->out, method, params);
	client_touch(c);
	return true;
}

static json_t *
line_to_json(const char *app, const struct line_record *rec, bool color)
{
	struct str line = {0};
	char time[25];
	json_t *json;

	clock_format_wall(rec->wall_ms, time);
	colour_add(&line, rec->text, rec->len, color);
	json = json_pack("{s:I, s:s, s:s, s:i, s:i, s:i, s:s, s:s, s:b}", "seq",
	    (json_int_t)rec->seq, "time", time, "app", app, "slot", (int)rec->slot, "pid",
	    (int)rec->pid, "generation", (int)rec->generation, "stream",
	    rec->is_stderr ? "err" : "out", "line", str_text(&line), "partial", (int)rec->partial);
	if (rec->skipped > 0)
		(void)json_object_set_new(json, "skipped", json_integer(rec->skipped));
	str_free(&line);
	return json;
}

static void
lose_line(struct follow *f, const char *app, const struct line_record *rec)
{
	if (f->lost++ > 0)
		return;
	(void)snprintf(f->from.app, sizeof(f->from.app), "%s", app);
	f->from.seq = rec->seq;
	f->from.wall_ms = rec->wall_ms;
}

/* Returns true if the follower has lost the line. Of other apps than that of the first lost line, it may be wrong
 * about lines of the same millisecond, and takes them for sent. */
static bool
has_lost(const struct follow *f, const char *app, const struct line_record *rec)
{
	return strcmp(f->from.app, app) == 0 ? rec->seq >= f->from.seq
	                                     : rec->wall_ms > f->from.wall_ms;
}

/* Sends a worker's line to all clients that follow it. The line is converted to JSON only once, or once
 * with its colours and once without them. */
static void
on_line(void *arg, const char *app, const struct line_record *rec)
{
	struct control *ctl = arg;
	bool is_of_step = stepfeed_wants_line(ctl->loop->core, app, rec);
	json_t *lines[2] = {NULL, NULL}, **line;
	struct client *c;

	if (is_of_step && ctl->host->on_step_line)
		ctl->host->on_step_line(ctl->loop, app, rec);
	DL_FOREACH (ctl->clients, c) {
		if (is_of_step)
			request_step_line(c, app, rec);
		if (!follow_wants(&c->logs, app, (int)rec->slot))
			continue;
		if (c->logs.lost > 0 || c->out.len > CLIENT_FOLLOW_BYTES) {
			lose_line(&c->logs, app, rec);
			continue;
		}
		line = &lines[c->logs.color];
		if (!*line)
			*line = line_to_json(app, rec, c->logs.color);
		if (!*line || !follow_add(c, "log", json_incref(*line)))
			lose_line(&c->logs, app, rec);
	}
	json_decref(lines[0]);
	json_decref(lines[1]);
}

void
follow_update_watch(struct control *ctl)
{
	bool is_needed = stepfeed_is_active(ctl->loop->core);
	struct client *c;

	DL_FOREACH (ctl->clients, c)
		is_needed |= c->logs.on;
	if (ctl->loop->output)
		output_watch(ctl->loop->output, is_needed ? on_line : NULL, ctl);
}

void
follow_on_event(struct client *c, const struct journal_event *e, const json_t *event)
{
	if (!follow_wants(&c->events, e->app, e->slot))
		return;
	if (c->events.lost > 0 || !follow_add(c, "event", json_incref((json_t *)event)))
		c->events.lost++;
}

/* Collects the lines of several ring buffers, to sort them by time. */
struct history {
	struct history_line {
		const char *app;
		struct line_record rec; /* the text is in the ring buffer, which does not
					 * change meanwhile */
		/* The latest time of this line and of those before it in the ring buffer: somebody may
		 * have put the clock back. */
		uint64_t at_ms;
	} * lines;
	size_t len, cap;
	const char *app; /* app of the ring buffer that is being read */
	const struct follow *loser; /* collects only what this follower has lost; or NULL */
};

static bool
history_add(void *arg, const struct line_record *rec)
{
	struct history *h = arg;
	const struct history_line *last;
	uint64_t at_ms = rec->wall_ms;

	if (h->loser && !has_lost(h->loser, h->app, rec))
		return true;
	if (ARRAY_RESERVE(h->lines, h->cap, h->len + 1) < 0)
		return false;
	last = h->len > 0 ? &h->lines[h->len - 1] : NULL;
	if (last && last->app == h->app && last->at_ms > at_ms)
		at_ms = last->at_ms;
	h->lines[h->len++] = (struct history_line){.app = h->app, .rec = *rec, .at_ms = at_ms};
	return true;
}

static void
history_add_app(struct history *h, struct loop *l, const char *app, int slot, size_t n)
{
	struct line_ring *ring = output_ring(l->output, app);

	if (!ring || n == 0)
		return;
	h->app = app;
	line_ring_walk(ring, line_ring_tail_seq(ring, slot, n), slot, history_add, h);
}

/* Orders lines by time. Lines of one app keep the order of their ring buffer. */
static int
history_compare(const void *a, const void *b)
{
	const struct history_line *x = a, *y = b;

	if (x->at_ms != y->at_ms)
		return x->at_ms < y->at_ms ? -1 : 1;
	if (x->app != y->app)
		return strcmp(x->app, y->app);
	return x->rec.seq < y->rec.seq ? -1 : x->rec.seq > y->rec.seq;
}

/* Collects the last n lines of an app, or of all apps if its name is "". */
static void
history_collect(struct history *h, struct loop *l, const char *only, int slot, size_t n)
{
	for (const struct app *a = l->core->apps; a; a = a->next)
		if (only[0] == '\0' || strcmp(only, a->name) == 0)
			history_add_app(h, l, a->name, slot, n);
	if (only[0] == '\0' && h->len > 1)
		qsort(h->lines, h->len, sizeof(*h->lines), history_compare);
}

/* Appends the last n lines to out, or the newest ones that fit into `room` bytes. Returns their number. How long a
 * line becomes shows only when it is written, so they are written from the end. */
static size_t
history_write(const struct history *h, size_t n, size_t room, bool color, struct str *out)
{
	size_t most = h->len < n ? h->len : n, sent = 0, end;
	size_t *begins = mem_calloc(most + 1, sizeof(*begins));
	struct str text = {0};

	while (begins && !str_failed(&text) && sent < most && text.len <= room) {
		const struct history_line *line = &h->lines[h->len - 1 - sent];
		json_t *json = line_to_json(line->app, &line->rec, color);

		begins[sent++] = text.len;
		rpc_add_notification(&text, "log", json);
		text.failed |= !json;
	}
	end = text.len;
	for (size_t i = sent; i > 0; i--) {
		str_add_n(out, text.data + begins[i - 1], end - begins[i - 1]);
		end = begins[i - 1];
	}
	/* Without memory for the answer the connection is closed. */
	out->failed |= !begins || str_failed(&text);
	mem_free(begins);
	str_free(&text);
	return sent;
}

static void
tell_lost(struct client *c, const char *what, uint64_t lines)
{
	if (lines > 0)
		rpc_add_notification(&c->out, "lost",
		    json_pack("{s:s, s:I}", "what", what, "lines", (json_int_t)lines));
}

/* Sends the newest of the lines that a follower has missed, as far as the master still has them. Otherwise it would
 * not see the end of a burst before the next line comes. */
static void
catch_up(struct client *c)
{
	struct follow *f = &c->logs;
	struct history h = {.loser = f};
	struct str lines = {0};
	size_t sent;

	history_collect(&h, c->control->loop, f->app, f->slot, f->lost);
	sent = history_write(&h, f->lost, CLIENT_FOLLOW_BYTES / 2, f->color, &lines);
	tell_lost(c, "log", f->lost - sent);
	str_add_n(&c->out, str_text(&lines), lines.len);
	c->out.failed |= str_failed(&lines);
	f->lost = 0;
	str_free(&lines);
	mem_free(h.lines);
}

void
follow_tell_lost(struct client *c)
{
	if (c->out.len > CLIENT_FOLLOW_BYTES / 2)
		return;
	if (c->logs.lost > 0)
		catch_up(c);
	tell_lost(c, "event", c->events.lost);
	c->events.lost = 0;
}

/* Does nothing if path is NULL. stream is NULL for a file that gets both streams. */
static void
add_log_file(const struct client *c, json_t *files, const char *app, enum conf_output output,
    const char *path, const char *stream)
{
	json_int_t uid = output_app_user(c->control->loop->output, app, output);
	struct str masked = {0};

	/* The path may contain an expanded variable. */
	if (path && c->role < CTL_ROLE_ADMIN)
		secret_mask(path, &masked);
	if (path && (c->role == CTL_ROLE_ADMIN || strcmp(path, str_text(&masked)) == 0))
		(void)json_array_append_new(files,
		    json_pack("{s:s, s:o, s:s*, s:I}", "app", app, "path", json_shown(path),
		        "stream", stream, "uid", uid));
	str_free(&masked);
}

static char *
find_log_file(const struct loop *l, const struct app *a, enum conf_output output, bool raw_too)
{
	char *path = output_app_file(l->output, a->name, output, raw_too);

	return a->generation ? launch_find_log(l, a->generation, output, path) : path;
}

/* Returns the log files of the apps, for clients that want older lines than the master has. With `all`, it
 * includes raw logs and copies. */
static json_t *
files_to_json(const struct client *c, const char *only, bool all)
{
	struct loop *l = c->control->loop;
	json_t *files = json_array();

	for (const struct app *a = l->core->apps; a; a = a->next) {
		char *out, *err, *copy;

		if (only[0] != '\0' && strcmp(only, a->name) != 0)
			continue;
		out = find_log_file(l, a, CONF_OUT, all);
		err = find_log_file(l, a, CONF_ERR, all);
		copy = all ? find_log_file(l, a, CONF_COPY, true) : NULL;
		if (out && err && strcmp(out, err) == 0) {
			add_log_file(c, files, a->name, CONF_OUT, out, NULL);
		} else {
			add_log_file(c, files, a->name, CONF_OUT, out, "out");
			add_log_file(c, files, a->name, CONF_ERR, err, "err");
		}
		add_log_file(c, files, a->name, CONF_COPY, copy, NULL);
		mem_free(out);
		mem_free(err);
		mem_free(copy);
	}
	return files;
}

void
follow_logs(struct client *c, const struct ctl_plan *plan, const json_t *id)
{
	struct loop *l = c->control->loop;
	struct history h = {0};
	size_t n = (size_t)plan->lines, sent;

	history_collect(&h, l, plan->app, plan->slot, n);
	sent = history_write(&h, n, CLIENT_FOLLOW_BYTES, plan->color, &c->out);
	mem_free(h.lines);
	request_answer(c, id,
	    json_pack("{s:I, s:o}", "lines", (json_int_t)sent, "files",
	        files_to_json(c, plan->app, false)));
	if (!plan->follow)
		return;
	follow_start(&c->logs, plan);
	follow_update_watch(c->control);
}

void
follow_flush(struct client *c, const struct ctl_plan *plan, const json_t *id)
{
	struct loop *l = c->control->loop;

	for (const struct app *a = l->core->apps; a; a = a->next) {
		struct line_ring *ring = output_ring(l->output, a->name);

		if (ring && (plan->app[0] == '\0' || strcmp(plan->app, a->name) == 0))
			line_ring_clear(ring);
	}
	request_answer(c, id, json_pack("{s:o}", "files", files_to_json(c, "", true)));
}

/* Finds the last n events that match the filter of a client. */
struct event_walk {
	struct client *client;
	struct follow filter;
	uint64_t count, skip, sent;
	uint64_t oldest_ms; /* of any event, whatever the filter */
};

static bool
event_count(void *arg, const struct journal_event *e)
{
	struct event_walk *w = arg;

	if (w->oldest_ms == 0)
		w->oldest_ms = e->wall_ms;
	w->count += follow_wants(&w->filter, e->app, e->slot);
	return true;
}

static bool
event_send(void *arg, const struct journal_event *e)
{
	struct event_walk *w = arg;
	json_t *event;

	if (!follow_wants(&w->filter, e->app, e->slot))
		return true;
	if (w->skip > 0) {
		w->skip--;
		return true;
	}
	event = journal_event_to_json(e);
	if (!event || !follow_add(w->client, "event", event))
		return false;
	w->sent++;
	return true;
}

void
follow_events(struct client *c, const struct ctl_plan *plan, const json_t *id)
{
	struct journal *journal = c->control->loop->journal;
	struct event_walk w = {.client = c};

	follow_start(&w.filter, plan);
	journal_walk_events(journal, 0, event_count, &w);
	w.skip = w.count > plan->lines ? w.count - plan->lines : 0;
	journal_walk_events(journal, 0, event_send, &w);
	request_answer(c, id,
	    json_pack("{s:I, s:o*}", "lines", (json_int_t)w.sent, "oldest",
	        w.oldest_ms != 0 ? json_wall_time(w.oldest_ms) : NULL));
	if (plan->follow)
		follow_start(&c->events, plan);
}
