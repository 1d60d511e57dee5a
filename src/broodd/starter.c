/*
 * starter: see the header. Each line is a JSON object: any number with "event" or "output"
 * (api/stepfeed.h), then one with "ready" or "failed".
 */
#include "broodd/starter.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broodd/api/reason.h"
#include "lib/proto/msg.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/proto/outq.h"
#include "lib/proto/printable.h"
#include "broodd/api/stepfeed.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/master.h"
#include "broodd/releases/saver.h"
#include "broodd/worker/process.h"

#define STARTER_QUEUE_BYTES (2 * STEPFEED_BACKLOG_BYTES)

struct starter {
	uv_poll_t poll;
	struct outq queue;
	struct stepfeed feed;
	int fd;
	bool finished; /* the result is queued */
	bool closing;
};

static void
starter_free(void *arg)
{
	struct starter *s = arg;

	outq_done(&s->queue);
	mem_free(s);
}

static void
starter_close(struct loop *l)
{
	struct starter *s = l->master->starter;

	l->master->starter = NULL;
	s->closing = true;
	HANDLES_CLOSE(starter_free, s, &s->poll);
	fd_close(&s->fd);
}

/* Writes as much as possible without blocking. Returns false if nobody reads any more. */
static bool
flush(struct starter *s)
{
	const char *data;
	size_t len;

	while ((len = outq_peek(&s->queue, &data)) > 0) {
		ssize_t n = write(s->fd, data, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return errno == EAGAIN || errno == EWOULDBLOCK;
		outq_advance(&s->queue, (size_t)n);
	}
	return true;
}

static void on_writable(uv_poll_t *h, int status, int events);

static void
go_on(struct loop *l)
{
	struct starter *s = l->master->starter;

	if (!flush(s) || (outq_is_empty(&s->queue) && s->finished))
		starter_close(l);
	else if (outq_is_empty(&s->queue))
		(void)uv_poll_stop(&s->poll);
	else if (uv_poll_start(&s->poll, UV_WRITABLE, on_writable) != 0)
		starter_close(l);
}

static void
on_writable(uv_poll_t *h, int status, int events)
{
	(void)events;
	if (status < 0)
		starter_close(h->loop->data);
	else
		go_on(h->loop->data);
}

int
starter_init(struct loop *l, int fd)
{
	struct starter *s;
	int r;

	if (fd < 0)
		return 0;
	s = mem_calloc(1, sizeof(*s));
	if (!s)
		return -ENOMEM;
	r = fd_set_nonblocking(fd, true);
	if (r == 0)
		r = uv_poll_init(&l->uv, &s->poll, fd);
	if (r < 0) {
		mem_free(s);
		return r;
	}
	s->poll.data = s;
	s->fd = fd;
	outq_init(&s->queue, STARTER_QUEUE_BYTES);
	l->master->starter = s;
	return 0;
}

/* Sends object as a line, and takes it over. */
static void
put(struct loop *l, json_t *object, bool droppable)
{
	struct str line = {0};

	if (!object)
		return;
	rpc_add_value(&line, object);
	str_add_char(&line, '\n');
	json_decref(object);
	if (!str_failed(&line))
		(void)outq_push(
		    &l->master->starter->queue, line.data, line.len, droppable); /* may fail */
	str_free(&line);
	go_on(l);
}

/* Returns how the worker ended that died unexpectedly last, to explain a start that failed; NULL: none did.
 * It looks at the app that the reply names, or at the first app whose worker said something. */
static const struct obituary *
last_death(struct loop *l, const char *app)
{
	const struct obituary *o;

	if (app[0])
		return journal_last_death(l->journal, app);
	for (size_t i = 0; i < l->conf->apps_len; i++) {
		o = journal_last_death(l->journal, l->conf->apps[i]->name);
		if (o && o->last_words)
			return o;
	}
	return NULL;
}

/* A start can fail before its worker has exited, for example at ready_timeout. */
static json_t *
words_of_stopping(struct loop *l, const char *app)
{
	json_t *words = NULL;

	for (const struct app *a = l->core->apps; a && !words; a = a->next)
		if (!app[0] || strcmp(a->name, app) == 0)
			words = procs_words_of_failed(l, a);
	return words;
}

static json_t *
failure_to_json(int code, const char *message, const struct obituary *death)
{
	json_t *o = json_pack("{s:i, s:o}", "failed", code, "message", json_shown(message));

	reason_describe_error(o, message);
	if (o && death)
		(void)json_object_set_new(
		    o, "cause", json_string(cause_to_string(death->end.cause)));
	if (o && death)
		(void)json_object_set_new(o, "exit_code", json_integer(death->end.code));
	if (o && death)
		(void)json_object_update_new(o, obituary_words_to_json(death));
	return o;
}

void
starter_on_event(struct loop *l, const struct journal_event *e)
{
	struct starter *s = l->master->starter;

	if (s && !s->finished)
		put(l, stepfeed_event(&s->feed, l->core, e), true);
}

void
starter_on_step_line(struct loop *l, const char *app, const struct line_record *rec)
{
	struct starter *s = l->master->starter;

	if (s && !s->finished)
		put(l, stepfeed_line(&s->feed, s->queue.bytes, app, rec), false);
}

void
starter_on_ready(struct loop *l)
{
	if (!l->master->starter || l->master->starter->finished)
		return;
	l->master->starter->finished = true;
	put(l,
	    json_pack("{s:b, s:i, s:s}", "ready", 1, "pid", (int)getpid(), "name", l->options.name),
	    false);
}

void
starter_on_failed(
    struct loop *l, int code, const char *message, const char *app, bool goes_on)
{
	const struct obituary *death = app ? last_death(l, app) : NULL;
	json_t *result;

	if (!l->master->starter || l->master->starter->finished)
		return;
	l->master->starter->finished = true;
	result = failure_to_json(code, message, death);
	if (result && app && !death)
		(void)json_object_update_new(result, words_of_stopping(l, app));
	if (result && saver_has_failed(l))
		(void)json_object_set_new(result, "unsaved", json_true());
	if (result && l->port_in_use > 0)
		(void)json_object_set_new(result, "port_in_use", json_integer(l->port_in_use));
	if (result && goes_on) {
		(void)json_object_set_new(result, "goes_on", json_true());
		(void)json_object_set_new(result, "name", json_shown(l->options.name));
	}
	put(l, result, false);
}

void
starter_done(struct loop *l)
{
	if (!l->master->starter)
		return;
	/* If the result is still queued, write it now. The pipe is enlarged to take the whole queue,
	 * because the reader may be stuck behind a pager. */
	if (!outq_is_empty(&l->master->starter->queue))
		(void)fcntl(l->master->starter->fd, F_SETPIPE_SZ, (int)(2 * STARTER_QUEUE_BYTES));
	if (fd_set_nonblocking(l->master->starter->fd, false) == 0 && l->master->starter->finished)
		(void)flush(l->master->starter);
	starter_close(l);
}
