/*
 * out: see out.h.
 */
#include "http/out.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/util/mem.h"
#include "http/conn.h"
#include "http/server.h"

struct out {
	size_t at, len;
	char data[];
};

/* Adds what is behind the first sent bytes of parts to *out, which is made when there is something
 * to keep. False: no memory. */
static bool
keep(struct out **out, const struct iovec *parts, int n, size_t sent)
{
	size_t len = *out != NULL ? (*out)->len : 0, more = 0;
	struct out *grown;

	for (int i = 0; i < n; i++)
		more += parts[i].iov_len;
	if (more == sent)
		return true;
	grown = mem_realloc(*out, sizeof *grown + len + more - sent);
	if (grown == NULL)
		return false;
	if (*out == NULL)
		grown->at = 0;
	for (int i = 0; i < n; i++) {
		size_t skip = sent < parts[i].iov_len ? sent : parts[i].iov_len;
		size_t kept = parts[i].iov_len - skip;

		sent -= skip;
		if (kept > 0)
			memcpy(grown->data + len, (const char *)parts[i].iov_base + skip, kept);
		len += kept;
	}
	grown->len = len;
	*out = grown;
	return true;
}

/* --- what is gathered ------------------------------------------------------------------------ */

static int
fail(struct conn *c, int error)
{
	conn_close(c);
	return error;
}

static ssize_t
send_all(int fd, struct iovec *all, int n, int flags)
{
	struct msghdr m = {.msg_iov = all, .msg_iovlen = (size_t)n};
	ssize_t sent;

	flags |= MSG_DONTWAIT | MSG_NOSIGNAL;
	do {
		sent = n == 1 ? send(fd, all->iov_base, all->iov_len, flags) : sendmsg(fd, &m, flags);
	} while (sent < 0 && errno == EINTR);
	return sent;
}

/* Writes parts unless *out has earlier bytes, and adds what is left to *out. */
static int
send_or_keep(int fd, struct out **out, struct iovec *parts, int n, int flags)
{
	ssize_t sent = *out == NULL ? send_all(fd, parts, n, flags) : 0;

	if (sent < 0 && errno != EAGAIN && errno != EWOULDBLOCK)
		return -EPIPE;
	return keep(out, parts, n, sent > 0 ? (size_t)sent : 0) ? 0 : -ENOMEM;
}

/* Writes what is gathered, then parts. */
static int
send_parts(struct conn *c, struct iovec *parts, int n, int flags)
{
	struct brood_http *http = c->http;
	struct iovec all[4] = {{.iov_base = http->out, .iov_len = http->out_len}};
	int r;

	if (n > 0)
		memcpy(all + 1, parts, (size_t)n * sizeof *parts);
	http->out_len = 0;
	http->gatherer = NULL;
	r = send_or_keep(c->fd, &c->out, all, n + 1, flags);
	return r < 0 ? fail(c, r) : 0;
}

static int
send_gathered(struct conn *c, int flags)
{
	if (c->http->gatherer != c || c->http->out_len == 0)
		return c->state == CONN_CLOSING ? -EPIPE : 0;
	return send_parts(c, NULL, 0, flags);
}

int
out_flush(struct conn *c)
{
	return send_gathered(c, 0);
}

int
out_flush_last(struct conn *c)
{
	return send_gathered(c, MSG_MORE);
}

/* From here on it is this connection's bytes that are gathered. */
static int
gather(struct conn *c)
{
	struct brood_http *http = c->http;

	if (c->state == CONN_CLOSING)
		return -EPIPE;
	if (http->gatherer != NULL && http->gatherer != c)
		(void)out_flush(http->gatherer);
	http->gatherer = c;
	return 0;
}

int
out_writev(struct conn *c, struct iovec *parts, int n)
{
	struct brood_http *http = c->http;
	size_t len = 0;
	int r = gather(c);

	if (r < 0)
		return r;
	for (int i = 0; i < n; i++)
		len += parts[i].iov_len;
	if (len > HTTP_OUT_MAX - http->out_len)
		return send_parts(c, parts, n, 0);
	for (int i = 0; i < n; i++) {
		memcpy(http->out + http->out_len, parts[i].iov_base, parts[i].iov_len);
		http->out_len += parts[i].iov_len;
	}
	return 0;
}

int
out_write(struct conn *c, const void *data, size_t len)
{
	struct iovec part = {.iov_base = (void *)data, .iov_len = len};

	return out_writev(c, &part, 1);
}

char *
out_room(struct conn *c, size_t len)
{
	struct brood_http *http = c->http;

	if (gather(c) < 0)
		return NULL;
	if (len > HTTP_OUT_MAX - http->out_len) {
		if (out_flush(c) < 0)
			return NULL;
		http->gatherer = c;
	}
	return http->out + http->out_len;
}

/* --- without the lock ------------------------------------------------------------------------ */

bool
out_can_take(const struct conn *c)
{
	return c->state == CONN_BUSY && c->out == NULL && c->http->gatherer == c &&
	       c->http->out_len <= OUT_ANSWER_MAX;
}

void
out_take(struct conn *c, struct out_answer *ret)
{
	struct brood_http *http = c->http;

	ret->fd = c->fd;
	ret->is_last = c->end != END_NOT;
	ret->len = http->out_len;
	memcpy(ret->data, http->out, ret->len);
	http->out_len = 0;
	http->gatherer = NULL;
}

int
out_send_answer(struct out_answer *a, const void *body, size_t len, struct out **unsent)
{
	struct iovec parts[2] = {{a->data, a->len}, {(void *)body, len}};
	bool fits = len <= sizeof a->data - a->len;

	/* Copying a small body costs less than sendmsg(2). */
	if (fits && len > 0) {
		memcpy(a->data + a->len, body, len);
		parts[0].iov_len += len;
	}
	return send_or_keep(a->fd, unsent, parts, fits ? 1 : 2, a->is_last && fits ? MSG_MORE : 0);
}

/* --- the rest -------------------------------------------------------------------------------- */

bool
out_send_rest(struct conn *c)
{
	struct out *out = c->out;
	ssize_t n;

	do {
		n = send(
		    c->fd, out->data + out->at, out->len - out->at, MSG_DONTWAIT | MSG_NOSIGNAL);
	} while (n < 0 && errno == EINTR);
	if (n < 0 && errno != EAGAIN && errno != EWOULDBLOCK) {
		conn_close(c);
		return false;
	}
	if (n > 0)
		out->at += (size_t)n;
	if (out->at == out->len) {
		mem_free(out);
		c->out = NULL;
	}
	return n > 0 || c->out == NULL;
}
