/*
 * jsonlink: brood_json_open() and its kin: JSON values to and from another process, one a line. This is
 * also what Node speaks with its children.
 *
 *   state   | reads and tells | writes | leaves it by
 *   --------+-----------------+--------+----------------------------------------------------------
 *   open    | yes             | yes    | the end of the stream, a fault in it, brood_json_close()
 *   over    | no              | yes    | brood_json_close()
 *   closing | no              | yes    | nothing is left to be written, an error, the end of the loop
 *   closed  | no              | no     | libuv's close callback, which frees it
 */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "brood.h"
#include "lib/proto/frame.h"
#include "lib/proto/jsontext.h"
#include "runtime/phases.h"

#define READ_MAX  16384
#define VALUE_MAX ((size_t)16 << 20)
#define QUEUE_MAX ((size_t)32 << 20) /* a peer that does not read must not make us grow */

enum json_state { JSON_OPEN, JSON_OVER, JSON_CLOSING, JSON_CLOSED };

struct brood_json {
	struct brood_loop *loop;
	struct loop_end end;
	uv_poll_t poll;
	int fd;
	enum json_state state;
	bool is_broken; /* a write has failed */
	brood_json_fn *fn;
	void *arg;
	struct frame_reader reader;
	struct str line; /* what fn is told */
	struct str out; /* what the socket did not take */
};

static void on_poll(uv_poll_t *poll, int status, int events);

/* --- its life -------------------------------------------------------------------------------- */

static void
on_closed(uv_handle_t *handle)
{
	struct brood_json *j = handle->data;

	frame_reader_done(&j->reader);
	str_free(&j->line);
	mem_free(j);
}

static void
finish(struct brood_json *j)
{
	if (j->state == JSON_CLOSED)
		return;
	j->state = JSON_CLOSED;
	loop_not_at_end(j->loop, &j->end);
	uv_close((uv_handle_t *)&j->poll, on_closed);
	fd_close(&j->fd);
	str_free(&j->out);
}

static void
end_link(struct brood_loop *loop, void *arg)
{
	(void)loop;
	finish(arg);
}

/* Waits for what the state allows, and keeps the loop running while it does. */
static void
arm(struct brood_json *j)
{
	int events = (j->state == JSON_OPEN ? UV_READABLE : 0) | (j->out.len > 0 ? UV_WRITABLE : 0);

	if (j->state == JSON_CLOSING && j->out.len == 0)
		finish(j);
	else if (j->state != JSON_CLOSED && events != 0)
		(void)uv_poll_start(&j->poll, events, on_poll);
	else if (j->state != JSON_CLOSED)
		(void)uv_poll_stop(&j->poll);
}

/* --- out ------------------------------------------------------------------------------------- */

static void
flush(struct brood_json *j)
{
	ssize_t n;

	do {
		n = send(j->fd, j->out.data, j->out.len, MSG_DONTWAIT | MSG_NOSIGNAL);
	} while (n < 0 && errno == EINTR);
	if (n > 0)
		str_consume(&j->out, (size_t)n);
	if (n < 0 && errno != EAGAIN)
		j->is_broken = true;
	if (j->is_broken || j->out.len == 0)
		str_free(&j->out);
}

/* Line ends in a valid text are blanks between its parts. */
static void
join_lines(char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (text[i] == '\n' || text[i] == '\r')
			text[i] = ' ';
}

int
brood_json_send(struct brood_json *j, const char *json)
{
	size_t len = strlen(json), before = j->out.len;

	if (j->is_broken || j->state >= JSON_CLOSING)
		return -EPIPE;
	if (len > VALUE_MAX)
		return -EMSGSIZE;
	if (!json_text_scan(json, len, NULL, NULL))
		return -EINVAL;
	if (before > 0 && before + len > QUEUE_MAX)
		return -EAGAIN;
	/* As a whole or not at all: half a line would spoil the next one. */
	str_add_n(&j->out, json, len + 1);
	if (str_failed(&j->out)) {
		j->out.failed = false;
		return -ENOMEM;
	}
	join_lines(j->out.data + before, len);
	j->out.data[before + len] = '\n';
	if (before > 0)
		return 0;
	flush(j);
	arm(j);
	return j->is_broken ? -EPIPE : 0;
}

/* --- in -------------------------------------------------------------------------------------- */

static void
end_reading(struct brood_json *j, int error)
{
	if (j->state != JSON_OPEN)
		return;
	j->state = JSON_OVER;
	arm(j);
	j->fn(j, NULL, error, j->arg);
}

static bool
on_line(void *arg, enum frame_kind kind, const char *data, size_t len)
{
	struct brood_json *j = arg;

	str_reset(&j->line);
	str_add_n(&j->line, data, len);
	if (kind == FRAME_TOO_LONG)
		end_reading(j, -EMSGSIZE);
	else if (!json_text_scan(data, len, NULL, NULL))
		end_reading(j, -EBADMSG);
	else if (str_failed(&j->line))
		end_reading(j, -ENOMEM);
	else
		j->fn(j, str_text(&j->line), (ssize_t)len, j->arg);
	/* Each value is a callback of its own. */
	loop_run_queues(j->loop);
	return j->state == JSON_OPEN;
}

static void
read_some(struct brood_json *j)
{
	char data[READ_MAX];
	ssize_t n = recv(j->fd, data, sizeof data, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0)
		end_reading(j, n < 0 && errno != ECONNRESET ? -errno : 0);
	else if (frame_reader_feed(&j->reader, data, (size_t)n, on_line, j) == -ENOMEM)
		end_reading(j, -ENOMEM);
}

static void
on_poll(uv_poll_t *poll, int status, int events)
{
	struct brood_json *j = poll->data;
	struct brood_loop *loop = j->loop;

	brood_enter(loop);
	if (j->out.len > 0 && (status < 0 || (events & UV_WRITABLE) != 0))
		flush(j);
	if (j->state == JSON_OPEN && (status < 0 || (events & UV_READABLE) != 0))
		read_some(j);
	arm(j);
	brood_leave(loop);
}

/* --- brood.h --------------------------------------------------------------------------------- */

static int
open_link(struct brood_json *j)
{
	int type;
	socklen_t len = sizeof type;

	if (j->fn == NULL)
		return -EINVAL;
	if (j->loop->is_ending)
		return -ECANCELED;
	if (getsockopt(j->fd, SOL_SOCKET, SO_TYPE, &type, &len) < 0)
		return -errno;
	if (type != SOCK_STREAM)
		return -EPROTOTYPE;
	return loop_poll_init(j->loop, &j->poll, j->fd);
}

struct brood_json *
brood_json_open(struct brood_loop *loop, int fd, brood_json_fn *fn, void *arg)
{
	struct brood_json *j = mem_calloc(1, sizeof *j);
	int r = j != NULL ? loop_require_single_thread(&loop) : -ENOMEM;

	if (r == 0) {
		*j = (struct brood_json){.loop = loop, .fd = fd, .fn = fn, .arg = arg};
		r = open_link(j);
	}
	if (r < 0) {
		fd_close(&fd);
		mem_free(j);
		errno = -r;
		return NULL;
	}
	(void)fd_set_cloexec(fd, true);
	j->poll.data = j;
	frame_reader_init(&j->reader, VALUE_MAX);
	loop_at_end(loop, &j->end, end_link, j);
	arm(j);
	return j;
}

void
brood_json_close(struct brood_json *j)
{
	if (j == NULL || j->state >= JSON_CLOSING)
		return;
	j->state = JSON_CLOSING;
	arm(j);
}
