/*
 * frame: cutting a byte stream into lines. Nothing here looks into a frame, but for counting
 * brackets; what a frame means is msg's business.
 *
 * A line that lies whole in the bytes given is handed on in place. Only a line that the read cut
 * in two is copied, and its memory goes back as soon as it is complete: a channel that is silent
 * costs nothing.
 */
#include "lib/proto/frame.h"

#include <errno.h>
#include <string.h>

#include "lib/proto/jsontext.h"
#include "lib/util/array.h"
#include "lib/util/lineiter.h"
#include "lib/util/mem.h"

void
frame_reader_init(struct frame_reader *r, size_t max)
{
	*r = (struct frame_reader){.max = max};
}

static void
forget_partial(struct frame_reader *r)
{
	mem_free(r->buf);
	r->buf = NULL;
	r->len = 0;
	r->cap = 0;
}

void
frame_reader_done(struct frame_reader *r)
{
	forget_partial(r);
	r->skipping = false;
}

/* Adds what belongs to the open line; true when that made it too long. What fits is kept all
 * the same, so that the report shows the same first bytes however the stream was cut. */
static int
append(struct frame_reader *r, const char *data, size_t len, bool *ret_too_long)
{
	size_t take = len;
	int rc;

	*ret_too_long = len > r->max - r->len;
	if (*ret_too_long)
		take = r->max - r->len;
	if (take == 0)
		return 0;
	rc = ARRAY_RESERVE_UP_TO(r->buf, r->cap, r->len + take, r->max);
	if (rc < 0)
		return rc;
	memcpy(r->buf + r->len, data, take);
	r->len += take;
	return 0;
}

/* Hands on the open line with its last piece. 1 = go on, 0 = fn wants no more. */
static int
finish_line(
    struct frame_reader *r, const char *piece, size_t len, bool ended, frame_fn fn, void *arg)
{
	bool too_long, more = true;
	int rc;

	rc = append(r, piece, len, &too_long);
	if (rc < 0) {
		forget_partial(r);
		r->skipping = !ended;
		return rc;
	}
	if (too_long) {
		r->skipping = !ended;
		more = fn(arg, FRAME_TOO_LONG, r->buf != NULL ? r->buf : "", r->len);
		forget_partial(r);
	} else if (ended) {
		more = fn(arg, FRAME_LINE, r->buf != NULL ? r->buf : "", r->len);
		forget_partial(r);
	}
	return more;
}

/* A whole line that needs no copy. */
static bool
hand_on(const struct frame_reader *r, const char *line, size_t len, frame_fn fn, void *arg)
{
	if (len > r->max)
		return fn(arg, FRAME_TOO_LONG, line, r->max);
	return fn(arg, FRAME_LINE, line, len);
}

int
frame_reader_feed(struct frame_reader *r, const char *data, size_t len, frame_fn fn, void *arg)
{
	int failed = 0;

	for (struct line_iter l = line_iter_of(data, len); line_iter_next(&l);) {
		int more = 1;

		if (r->skipping)
			r->skipping = !l.has_newline;
		else if (l.has_newline && r->len == 0)
			more = hand_on(r, l.text, l.len, fn, arg);
		else
			more = finish_line(r, l.text, l.len, l.has_newline, fn, arg);
		if (more == 0) {
			frame_reader_done(r);
			return -ECANCELED;
		}
		if (more < 0)
			failed = more;
	}
	return failed;
}

/* Returns the position of the next byte that is not inside a string. */
static const char *
step_over(const char *at, const char *end)
{
	return *at == '"' ? json_text_skip_string(at, end) : at + 1;
}

size_t
frame_json_depth(const char *data, size_t len, size_t limit)
{
	size_t depth = 0, deepest = 0;

	for (const char *at = data, *end = data + len; at < end; at = step_over(at, end)) {
		if (*at == '{' || *at == '[') {
			if (++depth > deepest)
				deepest = depth;
			if (deepest > limit)
				break;
		} else if ((*at == '}' || *at == ']') && depth > 0) {
			depth--;
		}
	}
	return deepest;
}

bool
frame_json_is_vast(const char *data, size_t len)
{
	size_t values = 0;

	/* Each value has at least one byte. */
	if (len <= FRAME_VALUES_MAX)
		return false;
	for (const char *at = data, *end = data + len; at < end; at = step_over(at, end))
		values += *at == '{' || *at == '[' || *at == ',';
	return values > FRAME_VALUES_MAX;
}
