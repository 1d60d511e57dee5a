/*
 * upload: bodies that their handlers read while they come in. The connection puts what it reads into
 * the request (conn.c, httpparse.c) and stops reading while much of it waits here.
 */
#include <errno.h>

#include "brood.h"
#include "http/conn.h"
#include "http/httprequest.h"
#include "http/respond.h"
#include "http/server.h"

void
brood_http_stream(
    struct brood_http *http, bool (*fn)(const struct brood_request *r, void *arg), void *arg)
{
	IN_SERVER(http);

	http->streams = fn;
	http->streams_arg = arg;
	http->limits.stops_at_body = fn != NULL;
}

void
brood_request_on_body(struct brood_request *r, brood_request_fn *fn, void *arg)
{
	IN_SERVER(r->http);

	r->body.fn = fn;
	r->body.arg = arg;
}

/* The client may wait for a word before it sends the body. After an answer has begun it gets none. */
static void
ask_for_body(struct brood_request *r)
{
	if (!r->parse.wants_continue)
		return;
	r->parse.wants_continue = false;
	if (!r->has_begun && respond_continue(r->conn) == 0)
		(void)conn_push(r->conn);
	conn_want_body(r->conn);
}

ssize_t
brood_request_read(struct brood_request *r, void *data, size_t len)
{
	IN_SERVER(r->http);
	int result = 0;

	while (result == 0) {
		size_t n = parse_read_body(&r->parse, data, len);

		if (n > 0)
			conn_want_body(r->conn);
		if (n > 0 || r->parse.complete || len == 0)
			return (ssize_t)n;
		ask_for_body(r);
		if (r->body_error != 0 || conn_is_closing(r->conn))
			return r->body_error != 0 ? r->body_error : -EPIPE;
		result = waiter_wait(&r->body, r->http->loop);
	}
	return result;
}
