/*
 * einhorn: see the header. Like Einhorn, the master closes a connection after one command, whatever
 * the command was. Operators use brood instead of Einhorn's other commands. A token bucket limits a
 * worker that connects again and again, as with its other sockets.
 */
#include "broodd/compat/einhorn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utlist.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "lib/proto/fields.h"
#include "lib/proto/einhornline.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "broodd/worker/throttle.h"
#include "lib/linux/unixsock.h"

#define CONNECTIONS_MAX 8
#define BACKLOG         16
#define CONNECTION_COST 10 /* in tokens; workers rarely send commands */

struct connection {
	struct einhorn *owner;
	uv_poll_t poll;
	int fd;
	size_t len;
	char line[EINHORN_LINE_MAX];
	struct connection *prev, *next;
};

struct einhorn {
	struct throttle throttle;
	uv_poll_t poll;
	struct proc *proc;
	char *path;
	int fd;
	bool closed;
	bool paused; /* accepts nothing until the bucket has tokens again */
	struct connection *connections;
	unsigned connections_len;
};

bool
einhorn_take(struct proc *p, const char *line, size_t len)
{
	const struct worker *w = core_find_worker(p->loop->core, p->worker);
	struct event ev = {.worker = p->worker};

	if (!w || !w->generation->plan.acks_startup)
		return false;
	switch (einhorn_decode(line, len)) {
	case EINHORN_ACK:
		ev.kind = EVENT_READY;
		ev.ready.by = READY_BY_CHANNEL;
		break;
	case EINHORN_PING:
		ev.kind = EVENT_ALIVE;
		break;
	case EINHORN_OTHER:
		return false;
	}
	loop_step(p->loop, &ev);
	return true;
}

/* --- one connection ------------------------------------------------------------------------ */

static void on_client(uv_poll_t *h, int status, int events);
static void watch(struct einhorn *e);

static void
hang_up(struct connection *c)
{
	struct einhorn *e = c->owner;

	DL_DELETE(e->connections, c);
	e->connections_len--;
	HANDLES_CLOSE(mem_free, c, &c->poll);
	fd_close(&c->fd);
	watch(e);
}

/* Returns false if there is nothing to read now, or if the connection was closed. */
static bool
read_command(struct connection *c)
{
	struct proc *p = c->owner->proc;
	ssize_t n;
	char *end;

	do {
		n = recv(c->fd, c->line + c->len, sizeof(c->line) - c->len, MSG_DONTWAIT);
	} while (n < 0 && errno == EINTR);
	if (n < 0 && errno == EAGAIN)
		return false;
	end = n > 0 ? memchr(c->line + c->len, '\n', (size_t)n) : NULL;
	c->len += n > 0 ? (size_t)n : 0;
	if (n > 0 && !end && c->len < sizeof(c->line))
		return true;
	p->report.messages_in += c->len > 0;
	if (c->len > 0 && (!end || !einhorn_take(p, c->line, (size_t)(end - c->line))))
		p->report.messages_skipped++;
	hang_up(c);
	return false;
}

static void
on_client(uv_poll_t *h, int status, int events)
{
	struct connection *c = h->data;

	(void)events;
	if (status < 0)
		hang_up(c);
	else
		(void)read_command(c);
}

static struct connection *
connection_new(struct einhorn *e, int fd)
{
	struct connection *c = mem_calloc(1, sizeof(*c));

	if (!c || uv_poll_init(&e->proc->loop->uv, &c->poll, fd) < 0) {
		mem_free(c);
		fd_close(&fd);
		return NULL;
	}
	c->owner = e;
	c->fd = fd;
	c->poll.data = c;
	e->connections_len++;
	DL_APPEND(e->connections, c);
	(void)uv_poll_start(&c->poll, UV_READABLE, on_client); /* on failure c stays open */
	return c;
}

/* --- all of them --------------------------------------------------------------------------- */

/* Returns false if no connection waits, or if there are too many. */
static bool
accept_one(struct einhorn *e, bool *ret_trouble)
{
	struct connection *c;
	int fd;

	if (e->connections_len >= CONNECTIONS_MAX)
		return false;
	do {
		fd = accept4(e->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	} while (fd < 0 && (errno == EINTR || errno == ECONNABORTED));
	*ret_trouble = fd < 0 && errno != EAGAIN;
	c = fd >= 0 ? connection_new(e, fd) : NULL;
	if (!c)
		return false;
	/* Read at once, since most workers have sent the command by now. */
	while (read_command(c))
		;
	return true;
}

static void on_listener(uv_poll_t *h, int status, int events);

/* Accepts connections while there are not too many and the bucket has tokens. */
static void
watch(struct einhorn *e)
{
	if (e->closed)
		return;
	if (e->connections_len < CONNECTIONS_MAX && !e->paused)
		(void)uv_poll_start(&e->poll, UV_READABLE, on_listener);
	else
		(void)uv_poll_stop(&e->poll);
}

static void
on_listener(uv_poll_t *h, int status, int events)
{
	struct einhorn *e = h->data;
	bool trouble = status < 0;

	(void)events;
	if (!trouble)
		(void)accept_one(e, &trouble);
	/* Pause after an error: without descriptors or memory the socket would stay readable and
	 * keep the loop busy. */
	if (!e->closed &&
	    !throttle_take(&e->throttle, trouble ? 2 * THROTTLE_BURST : CONNECTION_COST))
		e->paused = true;
	watch(e);
}

static void
on_refilled(void *arg)
{
	struct einhorn *e = arg;

	e->paused = false;
	watch(e);
}

/* Serves a listening socket. Takes over fd and path, and removes the file at path on failure. */
static int
serve(struct proc *p, char *path, int fd, struct einhorn **ret)
{
	struct einhorn *e = mem_calloc(1, sizeof(*e));
	int r = e ? uv_poll_init(&p->loop->uv, &e->poll, fd) : -ENOMEM;

	if (r < 0) {
		fd_close(&fd);
		(void)unlink(path); /* gone already is fine */
		free(path);
		mem_free(e);
		return r;
	}
	e->fd = fd;
	e->proc = p;
	e->path = path;
	(void)throttle_init(&e->throttle, &p->loop->uv, on_refilled, e); /* cannot fail */
	e->poll.data = e;
	watch(e);
	*ret = e;
	return 0;
}

int
einhorn_open(struct proc *p, char *path, uid_t uid, gid_t gid, struct einhorn **ret)
{
	const struct unixsock_spec spec = {.path = path,
	    .type = SOCK_STREAM | SOCK_NONBLOCK,
	    .mode = 0600,
	    .uid = uid,
	    .gid = gid};
	int fd = unixsock_bind(&spec, NULL), r;

	if (fd >= 0 && listen(fd, BACKLOG) == 0)
		return serve(p, path, fd, ret);
	r = fd < 0 ? fd : -errno;
	if (fd >= 0)
		(void)unlink(path); /* gone already is fine */
	fd_close(&fd);
	free(path);
	return r;
}

void
einhorn_save(const struct einhorn *e, json_t *o)
{
	if (!e || e->closed)
		return;
	(void)json_object_set_new(o, "einhorn_fd", json_integer(e->fd));
	(void)json_object_set_new(o, "einhorn_path", fields_text(e->path));
}

int
einhorn_load(struct proc *p, const json_t *o, struct einhorn **ret)
{
	const char *path = json_string_value(json_object_get(o, "einhorn_path"));
	char *copy = path ? strdup(path) : NULL;

	if (!path)
		return 0;
	return copy ? serve(p, copy, (int)json_integer_value(json_object_get(o, "einhorn_fd")), ret)
	            : -ENOMEM;
}

const char *
einhorn_path(const struct einhorn *e)
{
	return e ? e->path : NULL;
}

void
einhorn_drain(struct einhorn *e)
{
	struct connection *c, *next;
	bool trouble;

	if (!e || e->closed)
		return;
	DL_FOREACH_SAFE (e->connections, c, next) {
		while (read_command(c))
			;
	}
	for (int i = 0; i < BACKLOG && accept_one(e, &trouble); i++)
		;
}

void
einhorn_close(struct einhorn *e)
{
	struct connection *c, *next;

	if (!e || e->closed)
		return;
	e->closed = true;
	DL_FOREACH_SAFE (e->connections, c, next)
		hang_up(c);
	HANDLES_CLOSE(mem_free, e, &e->poll, &e->throttle.timer);
	fd_close(&e->fd);
	(void)unlink(e->path); /* gone already is fine */
	free(e->path);
	e->path = NULL;
}
