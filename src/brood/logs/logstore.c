/*
 * logstore: see the header.
 */
#include "brood/logs/logstore.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/array.h"
#include "lib/util/mem.h"
#include "brood/logs/logfile.h"
#include "lib/client/target.h"

struct choice {
	char *app; /* NULL: any */
	int slot;
	bool is_raw, is_stderr;
	char until[LOGLINE_TIME_LEN + 1];
};

struct file {
	struct file *next;
	struct logfilter *filter;
	char *instance, *path;
	char after[LOGLINE_TIME_LEN + 1];
	struct choice *choices;
	size_t choices_len;
	struct logfile *log;
	struct logline line; /* the last one that was read */
	bool has_line; /* it was not taken yet */
};

struct logstore {
	struct logfilter *filter;
	struct file *files;
};

struct logstore *
logstore_new(struct logfilter *filter)
{
	struct logstore *s = mem_calloc(1, sizeof(*s));

	if (s)
		s->filter = filter;
	return s;
}

static void
file_free(struct file *f)
{
	for (size_t i = 0; i < f->choices_len; i++)
		mem_free(f->choices[i].app);
	logfile_close(f->log);
	mem_free(f->choices);
	mem_free(f->instance);
	mem_free(f->path);
	mem_free(f);
}

void
logstore_free(struct logstore *s)
{
	struct file *next;

	for (struct file *f = s ? s->files : NULL; f; f = next) {
		next = f->next;
		file_free(f);
	}
	mem_free(s);
}

static bool
is_chosen(const struct choice *c, const struct logline *line)
{
	return (!c->app || strcmp(c->app, line->app) == 0) &&
	       (c->slot == TARGET_ALL_SLOTS || c->slot == line->slot) &&
	       (!*c->until || strcmp(line->time, c->until) <= 0);
}

static bool
is_raw(const struct file *f)
{
	return f->choices_len > 0 && f->choices[0].is_raw;
}

/* Every line names its stream. Searching for that word is much faster than parsing an access log. */
static bool
may_have_wanted_stream(void *arg, const char *text)
{
	const struct file *f = arg;

	return f->filter->hides_out == f->filter->hides_err ||
	       strstr(text, f->filter->hides_out ? "err" : "out") || strstr(text, "lost");
}

static bool
wants(void *arg, char *text, size_t len)
{
	struct file *f = arg;
	bool chosen = is_raw(f);

	if (chosen)
		f->line = (struct logline){.time = "",
		    .app = f->choices[0].app,
		    .slot = -1,
		    .is_stderr = f->choices[0].is_stderr,
		    .text = text};
	else if (!may_have_wanted_stream(f, text) || !logline_from_file(text, len, &f->line) ||
	         (*f->after && strcmp(f->line.time, f->after) <= 0))
		return false;
	for (size_t i = 0; i < f->choices_len && !chosen; i++)
		chosen = is_chosen(&f->choices[i], &f->line);
	return chosen && logfilter_passes(f->filter, &f->line);
}

/* Returns the file, opened, or NULL with *ret_error. */
static struct file *
find_or_open(struct logstore *s, const struct logstore_app *app, int *ret_error, struct err *e)
{
	const char *instance = app->instance, *path = app->path;
	struct file *f = s->files;

	while (f && (strcmp(f->path, path) != 0 || strcmp(f->instance, instance) != 0))
		f = f->next;
	if (f)
		return f;
	*ret_error = -ENOMEM;
	f = mem_calloc(1, sizeof(*f));
	if (!f)
		return NULL;
	f->filter = s->filter;
	f->instance = mem_strdup(instance);
	f->path = mem_strdup(path);
	if (f->instance && f->path)
		*ret_error = logfile_open(path, app->user, wants, f, &f->log, e);
	if (*ret_error < 0) {
		file_free(f);
		return NULL;
	}
	f->next = s->files;
	s->files = f;
	return f;
}

int
logstore_add(struct logstore *s, const struct logstore_app *app, struct err *e)
{
	int error = 0;
	struct file *f = find_or_open(s, app, &error, e);
	struct choice *c;

	if (!f)
		return error;
	if (ARRAY_RESIZE(f->choices, f->choices_len + 1) < 0)
		return -ENOMEM;
	c = &f->choices[f->choices_len];
	*c = (struct choice){.app = app->app ? mem_strdup(app->app) : NULL,
	    .slot = app->slot,
	    .is_raw = app->is_raw && app->app,
	    .is_stderr = strcmp(app->stream, "err") == 0};
	(void)snprintf(c->until, sizeof(c->until), "%s", app->until);
	(void)snprintf(f->after, sizeof(f->after), "%s", app->after);
	if (app->app && !c->app)
		return -ENOMEM;
	f->choices_len++;
	return 0;
}

bool
logstore_is_empty(const struct logstore *s)
{
	return !s->files;
}

static bool
share_name(const struct file *a, const struct file *b)
{
	for (size_t i = 0; i < a->choices_len; i++)
		for (size_t k = 0; k < b->choices_len; k++)
			if (a->choices[i].app && b->choices[k].app &&
			    strcmp(a->choices[i].app, b->choices[k].app) == 0)
				return true;
	return false;
}

bool
logstore_has_twins(const struct logstore *s)
{
	for (const struct file *a = s->files; a; a = a->next)
		for (const struct file *b = a->next; b; b = b->next)
			if (strcmp(a->instance, b->instance) != 0 && share_name(a, b))
				return true;
	return false;
}

size_t
logstore_rewind(struct logstore *s, size_t most)
{
	size_t n = 0;

	for (struct file *f = s->files; f; f = f->next) {
		logfile_limit(f->log, s->filter->tail_bytes);
		if (s->filter->tail_allows_compressed)
			logfile_allow_compressed(f->log);
		if (!is_raw(f))
			logfile_set_prefilter(f->log, may_have_wanted_stream);
		n += logfile_rewind(f->log, most, s->filter->since, s->filter->until);
		f->has_line = logfile_next(f->log);
	}
	return n;
}

bool
logstore_has_hit_limit(const struct logstore *s)
{
	for (const struct file *f = s->files; f; f = f->next)
		if (logfile_has_hit_limit(f->log))
			return true;
	return false;
}

/* Returns the file with the oldest line. */
static struct file *
next_file(const struct logstore *s)
{
	struct file *found = NULL;

	for (struct file *f = s->files; f; f = f->next)
		if (f->has_line && (!found || strcmp(f->line.time, found->line.time) < 0))
			found = f;
	return found;
}

const struct logline *
logstore_peek(const struct logstore *s, const char **ret_instance)
{
	const struct file *f = next_file(s);

	if (f)
		*ret_instance = f->instance;
	return f ? &f->line : NULL;
}

void
logstore_take(struct logstore *s)
{
	struct file *f = next_file(s);

	if (f)
		f->has_line = logfile_next(f->log);
}
